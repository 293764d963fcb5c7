#include "shim/lab/faults.h"

#include <utility>

#include "api/base/status.h"
#include "shim/lab/request_faults.h"
#include "shim/lab/rule_file.h"
#include "shim/lab/watch_faults.h"

namespace keelson::lab {
namespace {

constexpr base::Duration kPollInterval = std::chrono::milliseconds(100);
// More than one, so that a delayed list does not prolong the other delays.
constexpr size_t kTimerThreads = 4;

}  // namespace

Faults::Faults(const std::string& file, rpc::ServiceContext& services, const base::Runtime& runtime)
    : services_(services),
      runtime_(runtime),
      file_(runtime.files, file),
      injector_(runtime.logger, runtime.metrics),
      timers_(runtime.threads, runtime.clock, {.name = "faults", .max_threads = kTimerThreads}) {}

absl::Status Faults::start(transport::MethodTable& methods) {
  KEELSON_RETURN_IF_ERROR(use(file_.read()));
  const Context context{services_, injector_, timers_};
  transport::MethodTable faulty;
  for (const transport::Method& method : methods.methods())
    faulty.add(with_watch_faults(with_request_faults(method, context), context));
  methods = std::move(faulty);
  thread_ = runtime_.threads.start("fault-rules", [this] {
    while (waiter_.sleep(kPollInterval)) reload();
  });
  return absl::OkStatus();
}

void Faults::stop() {
  waiter_.stop();
  thread_.reset();
  injector_.use({});
  timers_.stop();
}

absl::Status Faults::use(const absl::StatusOr<std::string>& text) {
  KEELSON_RETURN_IF_ERROR(text.status());
  KEELSON_ASSIGN_OR_RETURN(const Rules rules, parse_rule_file(*text));
  injector_.use(rules);
  KEELSON_LOG(runtime_.logger, kWarn, "injecting faults on purpose", {"file", file_.path()},
              {"rules", rules.list.size()}, {"seed", rules.seed});
  return absl::OkStatus();
}

void Faults::reload() {
  const auto text = file_.poll();
  if (!text) return;
  const absl::Status status = use(*text);
  if (status.ok()) return;
  KEELSON_LOG(runtime_.logger, kWarn, "rejected the fault rules; the previous ones still apply",
              {"file", file_.path()}, {"error", base::error_text(status)});
}

}  // namespace keelson::lab
