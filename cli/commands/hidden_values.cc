#include "cli/commands/hidden_values.h"

#include "api/proto/encryption.grpc.pb.h"
#include "cli/commands/call_server.h"
#include "cli/commands/output.h"
#include "shim/console/value_policy.h"

namespace keelson::cli {

namespace {

constexpr char kAnyRoot[] = "/any-root";

std::string_view directory_of_key(std::string_view key) {
  return key.substr(0, key.rfind('/') + 1);
}

bool console_hides(std::string_view key, std::string_view value) {
  static const crypt::Keys kNoKeys;
  return !console::reason_to_hide(kNoKeys, key, value, "").empty();
}

// The server's --encryption-prefix is not known here, so a resource counts under every root.
bool lists_under_any_root(const crypt::Configuration& keys, std::string_view key) {
  if (keys.lists_key_for(key)) return true;
  for (size_t slash = key.find('/'); slash != key.npos; slash = key.find('/', slash + 1)) {
    if (keys.lists_key_for(std::string(kAnyRoot).append(key.substr(slash)))) return true;
  }
  return false;
}

bool server_may_encrypt(const client::Target& target) {
  constexpr base::Duration kTimeout = std::chrono::minutes(10);  // it reads all its data
  const auto response = call_server(target, kTimeout, &Encryption::Stub::Status);
  const bool is_etcd = absl::IsUnimplemented(response.status());
  return !is_etcd && !(response.ok() && response->disabled());
}

// --encryption-config does not settle that: the file may be older than the store's, or a tenant's.
bool may_have_unmarked_secrets(PastSource source, PastAccess& access) {
  if (access.past().shows_encryption()) return false;
  return source == PastSource::kServer ? server_may_encrypt(access.target()) : true;
}

}  // namespace

absl::Status HiddenValues::find(const FlagValues& flags, PastSource source, PastAccess& access,
                                const history::HistoryOptions& options) {
  hides_all_ = !flags.boolean("show-values") && may_have_unmarked_secrets(source, access);
  if (hides_all_) {
    print_message("note: all values are hidden, because " + access.past().name() +
                  " does not tell which of them are encrypted at rest. Pass --backup-url instead, "
                  "or --show-values, which still hides what an --encryption-config lists");
    return absl::OkStatus();
  }
  if (flags.is_set("encryption-config")) {
    KEELSON_ASSIGN_OR_RETURN(store_keys_,
                             read_configuration_flag(flags, "encryption-config", kAnyRoot,
                                                     access.backups().runtime().parts().files));
  }
  const history::KeyFilter is_selected = [&](auto key) { return options.selection.matches(key); };
  const auto inspect = [&](const history::Change& change) {
    const bool is_confidential =
        change.encrypted_at_rest || console_hides(change.key, change.value.value_or(""));
    if (is_confidential && !console_hides(change.key, ""))
      directories_.emplace(directory_of_key(change.key));
    return true;
  };
  std::vector<std::string> unused;
  KEELSON_ASSIGN_OR_RETURN(const std::vector<history::Span> spans,
                           access.past().list_spans(unused));
  for (const history::Span& span : spans) {
    if (options.since && span.last_time < options.since) continue;
    KEELSON_RETURN_IF_ERROR(access.past().read_changes(span, is_selected, inspect));
  }
  // The start of encryption changes no key, but is followed by a full backup.
  if (spans.size() == 1) return absl::OkStatus();
  return access.past().read_base(spans.back(), is_selected, inspect);
}

bool HiddenValues::hides(const history::Row& row) const {
  if (hides_all_ || directories_.contains(directory_of_key(row.key))) return true;
  if (store_keys_ && lists_under_any_root(*store_keys_, row.key)) return true;
  return console_hides(row.key, *row.old_value) || console_hides(row.key, *row.new_value);
}

}  // namespace keelson::cli
