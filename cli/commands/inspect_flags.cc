#include "cli/commands/inspect_flags.h"

namespace keelson::cli {

absl::StatusOr<InspectFlags> parse_inspect_flags(const FlagValues& values,
                                                 const Environment& environment) {
  InspectFlags out;
  KEELSON_ASSIGN_OR_RETURN(out.source, parse_source(values, environment));
  const bool calls_server = out.source.from.kind == places::Kind::kEtcd;
  KEELSON_ASSIGN_OR_RETURN(out.source_client,
                           parse_client_flags(values, environment, calls_server));
  KEELSON_RETURN_IF_ERROR(check_key_pair(values, out.source_client.tls));
  out.keys_file = values.text("keys");
  if (values.is_set("keys") && out.keys_file.empty()) return usage_error("--keys requires a file");
  out.storage_prefix = values.text("etcd-prefix");
  if (!values.is_set("encryption-prefix"))
    out.source.encryption.storage_prefix = out.storage_prefix;
  out.json = values.text("write-out") == "json";
  return out;
}

}  // namespace keelson::cli
