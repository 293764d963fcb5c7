// What makes the server `keelson-lab`: a flag, and the faults that it turns on.
#include "shim/main/extension.h"

#include <memory>
#include <string>

#include "api/base/status.h"
#include "shim/config/extension_flags.h"
#include "shim/lab/faults.h"

namespace keelson::config {

std::span<const FlagSpec> extension_flags() {
  static constexpr FlagSpec kFlags[] = {
      {"fault-rules", FlagType::kString, "", "fault-rules", Handling::kBuilt, FlagGroup::kKeelson,
       "YAML file with rules that delay or fail requests and watches on purpose. It is reloaded. "
       "Only keelson-lab has this flag."}};
  return kFlags;
}

}  // namespace keelson::config

namespace keelson::main {
namespace {

class LabExtension final : public Extension {
 public:
  LabExtension(const std::string& file, const Components& components)
      : faults_(file, components.context, components.runtime) {}

  lab::Faults& faults() { return faults_; }
  void stop() override { faults_.stop(); }

 private:
  lab::Faults faults_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Extension>> make_extension(const Components& components) {
  const std::string& file = components.startup.flags().text("fault-rules");
  if (file.empty()) {
    KEELSON_LOG(components.runtime.logger, kWarn, "injecting no faults: --fault-rules is not set");
    return std::make_unique<Extension>();
  }
  auto lab = std::make_unique<LabExtension>(file, components);
  KEELSON_RETURN_IF_ERROR(
      base::with_context("--fault-rules " + file, lab->faults().start(components.methods)));
  return lab;
}

}  // namespace keelson::main
