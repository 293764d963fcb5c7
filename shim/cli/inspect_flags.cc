#include "shim/cli/inspect_flags.h"

namespace keelson::cli {

absl::StatusOr<InspectFlags> parse_inspect_flags(const FlagValues& values,
                                                 const Environment& environment) {
  InspectFlags out;
  KEELSON_ASSIGN_OR_RETURN(out.source, parse_source(values, environment));
  KEELSON_ASSIGN_OR_RETURN(out.source_tls, parse_tls_files(values));
  out.keys_file = values.text("keys");
  if (values.is_set("keys") && out.keys_file.empty()) return usage_error("--keys requires a file");
  out.storage_prefix = without_trailing_slashes(values.text("etcd-prefix"));
  if (!values.is_set("encryption-prefix"))
    out.source.encryption.storage_prefix = out.storage_prefix;
  out.json = values.text("write-out") == "json";
  return out;
}

}  // namespace keelson::cli
