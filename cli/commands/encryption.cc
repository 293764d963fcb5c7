#include "cli/commands/encryption.h"

#include <chrono>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/proto/encryption.grpc.pb.h"
#include "cli/commands/call_server.h"
#include "cli/commands/doctor.h"
#include "cli/commands/encryption_report.h"
#include "cli/commands/endpoint.h"
#include "cli/commands/password_prompt.h"
#include "cli/commands/runtime.h"

namespace keelson::cli {

namespace {

// The server reads all stored data before it responds.
constexpr base::Duration kEncryptionTimeout = std::chrono::minutes(10);

// Each member of a native cluster has its own seeds, and a leaked key opens those that stay.
absl::Status check_no_member_is_left_out(const FlagValues& flags, const ClientFlags& client_flags) {
  if (flags.is_set("cluster")) return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(
      const std::vector<Endpoint> endpoints,
      parse_endpoints(flags, client_flags, process_environment, EndpointUse::kChange));
  for (const Endpoint& endpoint : endpoints) {
    const std::vector<std::string> others = members_not_among(endpoints, endpoint.target);
    if (others.empty() || backend_of(endpoint.target) != base::Backend::kNative) continue;
    return absl::FailedPreconditionError(
        "these members would keep their DEK seeds: " + absl::StrJoin(others, ", ") +
        "; nothing was rotated: add --cluster, or --cluster=false to leave them out");
  }
  return absl::OkStatus();
}

// Calls `method` on each server, and prints what `format` makes of the response.
absl::Status call_servers(const FlagValues& flags, EndpointUse use, auto method, auto format) {
  // Not read_client_flags(): these commands have always accepted --cert without --key over http.
  KEELSON_ASSIGN_OR_RETURN(ClientFlags client_flags,
                           parse_client_flags(flags, process_environment, true));
  KEELSON_RETURN_IF_ERROR(prompt_for_password(client_flags));
  const bool rotates = use == EndpointUse::kChange;
  if (rotates) KEELSON_RETURN_IF_ERROR(check_no_member_is_left_out(flags, client_flags));
  const auto call = [&](const Endpoint& server, std::string& output) -> absl::Status {
    KEELSON_ASSIGN_OR_RETURN(const auto response,
                             call_server(server.target, kEncryptionTimeout, method));
    output = format(response);
    return absl::OkStatus();
  };
  return run_on_servers(flags, client_flags, use, call);
}

}  // namespace

absl::Status run_encryption_status(const FlagValues& flags) {
  return call_servers(flags, EndpointUse::kReadEach, &Encryption::Stub::Status,
                      wants_json(flags) ? status_json : status_table);
}

absl::Status run_encryption_verify(const FlagValues& flags) {
  int encrypting = 0, not_encrypting = 0;
  const auto format = [&](const EncryptionStatusResponse& response) -> std::string {
    ++(response.disabled() ? not_encrypting : encrypting);
    int64_t values = 0;
    for (const auto& seed : response.seeds()) values += seed.values();
    const std::string count = std::to_string(values);
    if (wants_json(flags)) return "{\"opened\":" + count + "}\n";
    if (response.disabled()) return kEncryptionIsOff;
    return "All " + count + " encrypted values can be decrypted.\n";
  };
  KEELSON_RETURN_IF_ERROR(
      call_servers(flags, EndpointUse::kReadEach, &Encryption::Stub::Verify, format));
  if (encrypting == 0 || not_encrypting == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("encryption at rest is off on ", not_encrypting, " of ",
                   encrypting + not_encrypting, " servers; restart them with --encryption-config"));
}

absl::Status run_encryption_rotate(const FlagValues& flags) {
  const auto format = [&](const EncryptionRotateResponse&) {
    return wants_json(flags)
               ? "{}\n"
               : "Rotated the DEK seeds. Stored values are being re-encrypted in the background.\n"
                 "Run 'keelson encryption status' to check progress.\n";
  };
  return call_servers(flags, EndpointUse::kChange, &Encryption::Stub::Rotate, format);
}

}  // namespace keelson::cli
