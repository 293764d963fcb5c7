#include "shim/config/removed_flags.h"

#include <string>
#include <string_view>
#include <utility>

#include "api/base/status.h"

namespace keelson::config {

namespace {

constexpr std::string_view kExperimental = "experimental-";
constexpr std::string_view kRenamedHelp = "Same as the flag without the experimental- prefix.";

constexpr FlagSpec renamed_flag(std::string_view name, FlagType type, std::string_view key = {}) {
  return {name,        type, "", key.empty() ? name : key, Handling::kRenamed, FlagGroup::kRemoved,
          kRenamedHelp};
}

// The last word of `help` is the name of the gate.
constexpr FlagSpec gate_flag(std::string_view name, std::string_view help) {
  return {name, FlagType::kBool, "", name, Handling::kRenamed, FlagGroup::kRemoved, help};
}

constexpr FlagSpec v2_flag(std::string_view name, FlagType type) {
  return {name,
          type,
          "",
          name,
          Handling::kWarned,
          FlagGroup::kRemoved,
          "No effect: it belongs to the v2 API, which etcd has removed."};
}

constexpr FlagSpec kRemovedFlags[] = {
    renamed_flag("experimental-bootstrap-defrag-threshold-megabytes", FlagType::kMebibytes),
    renamed_flag("experimental-compact-hash-check-time", FlagType::kDuration),
    renamed_flag("experimental-compaction-batch-limit", FlagType::kInt),
    renamed_flag("experimental-compaction-sleep-interval", FlagType::kDuration),
    renamed_flag("experimental-corrupt-check-time", FlagType::kDuration),
    renamed_flag("experimental-distributed-tracing-address", FlagType::kString),
    renamed_flag("experimental-distributed-tracing-instance-id", FlagType::kString),
    renamed_flag("experimental-distributed-tracing-sampling-rate", FlagType::kInt),
    renamed_flag("experimental-distributed-tracing-service-name", FlagType::kString),
    renamed_flag("experimental-downgrade-check-time", FlagType::kDuration),
    renamed_flag("experimental-enable-distributed-tracing", FlagType::kBool),
    renamed_flag("experimental-memory-mlock", FlagType::kBool),
    renamed_flag("experimental-peer-skip-client-san-verification", FlagType::kBool),
    renamed_flag("experimental-snapshot-catchup-entries", FlagType::kUint64,
                 "experimental-snapshot-catch-up-entries"),
    renamed_flag("experimental-warning-apply-duration", FlagType::kDuration),
    renamed_flag("experimental-warning-unary-request-duration", FlagType::kDuration),
    renamed_flag("experimental-watch-progress-notify-interval", FlagType::kDuration),
    gate_flag("experimental-compact-hash-check-enabled",
              "Same as the feature gate CompactHashCheck."),
    gate_flag("experimental-enable-lease-checkpoint", "Same as the feature gate LeaseCheckpoint."),
    gate_flag("experimental-enable-lease-checkpoint-persist",
              "Same as the feature gate LeaseCheckpointPersist."),
    gate_flag("experimental-initial-corrupt-check",
              "Same as the feature gate InitialCorruptCheck."),
    gate_flag("experimental-stop-grpc-service-on-defrag",
              "Same as the feature gate StopGRPCServiceOnDefrag."),
    gate_flag("experimental-txn-mode-write-with-shared-buffer",
              "Same as the feature gate TxnModeWriteWithSharedBuffer."),
    v2_flag("enable-v2", FlagType::kBool),
    v2_flag("experimental-enable-v2v3", FlagType::kString),
    v2_flag("discovery-proxy", FlagType::kString),
    v2_flag("proxy-dial-timeout", FlagType::kMilliseconds),
    v2_flag("proxy-failure-wait", FlagType::kMilliseconds),
    v2_flag("proxy-read-timeout", FlagType::kMilliseconds),
    v2_flag("proxy-refresh-interval", FlagType::kMilliseconds),
    v2_flag("proxy-write-timeout", FlagType::kMilliseconds),
    // Ignoring these would bootstrap a separate cluster.
    {"discovery", FlagType::kString, "", "discovery", Handling::kRefused, FlagGroup::kRemoved,
     "etcd has removed v2 discovery; drop the flag if the member has data, or else use "
     "--discovery-endpoints"},
    {"proxy", FlagType::kString, "off", "proxy", Handling::kRefused, FlagGroup::kRemoved,
     "etcd has removed the v2 proxy; use etcd grpc-proxy or etcd gateway"},
};

// These two return the successor of `spec`, as it is written on a command line.
absl::StatusOr<std::string> copy_to_flag(const FlagSpec& spec, Values& values) {
  const std::string name(spec.name.substr(kExperimental.size()));
  if (values.is_set(name)) {
    return absl::InvalidArgumentError("cannot set --" + std::string(spec.name) + " and --" + name +
                                      " at the same time, please use --" + name + " only");
  }
  KEELSON_RETURN_IF_ERROR(base::to_status(values.set(find_flag(name), values.text(spec.name))));
  return "--" + name;
}

absl::StatusOr<std::string> copy_to_gate(const FlagSpec& spec, Values& values) {
  std::string gate(spec.help.substr(spec.help.rfind(' ') + 1));
  gate.pop_back();
  std::vector<std::pair<std::string, bool>> given;
  parse_gates(values.text("feature-gates"), given);
  for (const auto& [name, on] : given) {
    if (name != gate) continue;
    const std::string other = "--feature-gates=" + gate + (on ? "=true" : "=false");
    return absl::InvalidArgumentError("cannot specify both flags: --" + std::string(spec.name) +
                                      "=" + values.text(spec.name) + " and " + other +
                                      " at the same time, please just use " + other);
  }
  const std::string setting = gate + "=" + values.text(spec.name);
  KEELSON_RETURN_IF_ERROR(base::to_status(values.set(find_flag("feature-gates"), setting)));
  return "--feature-gates=" + setting;
}

}  // namespace

std::span<const FlagSpec> removed_flags() {
  return kRemovedFlags;
}

std::span<const FlagSpec> current_flags() {
  return flag_table().first(flag_table().size() - removed_flags().size());
}

absl::Status translate_renamed(Values& values, std::vector<Note>& notes) {
  for (const FlagSpec& spec : kRemovedFlags) {
    if (spec.handling != Handling::kRenamed || !values.is_set(spec.name)) continue;
    KEELSON_ASSIGN_OR_RETURN(std::string successor, spec.help == kRenamedHelp
                                                        ? copy_to_flag(spec, values)
                                                        : copy_to_gate(spec, values));
    notes.push_back({base::LogLevel::kWarn,
                     "flag is deprecated; etcd 3.7 does not accept it",
                     {{"flag", std::string(spec.name)}, {"replacement", std::move(successor)}}});
  }
  return absl::OkStatus();
}

}  // namespace keelson::config
