#include "cli/commands/inspect.h"

#include <optional>
#include <utility>

#include "cli/commands/inspect_flags.h"
#include "cli/commands/inspect_report.h"
#include "cli/commands/output.h"
#include "cli/commands/password_prompt.h"
#include "cli/commands/past_access.h"
#include "cli/commands/progress_line.h"
#include "cli/commands/runtime.h"
#include "cli/commands/store_access.h"

namespace keelson::cli {

absl::Status run_inspect(const FlagValues& values) {
  KEELSON_ASSIGN_OR_RETURN(InspectFlags flags, parse_inspect_flags(values, process_environment));
  KEELSON_RETURN_IF_ERROR(prompt_for_password(flags.source_client));
  Runtime runtime;
  KEELSON_RETURN_IF_ERROR(runtime.start());
  const migrate::Parts parts = runtime.parts();
  std::optional<crypt::Configuration> keys;
  if (!flags.keys_file.empty()) {
    KEELSON_ASSIGN_OR_RETURN(
        keys, read_configuration_flag(values, "keys", flags.storage_prefix, parts.files));
  }
  KEELSON_RETURN_IF_ERROR(configure_access(flags.source, flags.source_client));
  ProgressLine line(parts.clock);
  auto store = migrate::read_store(flags.source, parts, report_progress(line));
  // Keelson and kube-apiserver often share one file. It is tried only once a key is lacking, so
  // that no KMS plugin of kube-apiserver is called without need.
  const bool may_lack_key =
      absl::IsFailedPrecondition(store.status()) && !values.is_set("encryption-config");
  if (may_lack_key && keys) {
    flags.source.encryption.file = flags.keys_file;
    auto decrypted = migrate::read_store(flags.source, parts, report_progress(line));
    if (decrypted.ok()) store = std::move(decrypted);
  }
  line.end();
  if (!store.ok()) return store.status();
  migrate::State& state = **store;
  crypt::KubeScan scan(flags.storage_prefix, keys ? &*keys : nullptr);
  KEELSON_RETURN_IF_ERROR(state.each_value(
      [&](std::string_view key, std::string_view value) { scan.add(key, value); }));
  print_result(flags.json ? inspect_json(scan, state.engine().revision())
                          : inspect_table(scan, keys.has_value()));
  // No message: the report already lists the failures.
  return scan.failed() == 0 ? absl::OkStatus() : absl::FailedPreconditionError("");
}

}  // namespace keelson::cli
