#include "cli/commands/migrate_flags.h"

#include "absl/strings/str_split.h"
#include "api/base/utf8.h"
#include "shim/config/text.h"

namespace keelson::cli {

namespace {

absl::StatusOr<int64_t> parse_revision_bump(const std::string& text) {
  if (text.empty() || text.find_first_not_of("0123456789") != std::string::npos) {
    return usage_error("--bump-revision must be a non-negative integer, not " +
                       config::quoted(text));
  }
  const int64_t bump = base::parse_number<int64_t>(text).value_or(INT64_MAX);
  // Leaves room to add the source's revision without overflow.
  if (bump / 10 > INT64_MAX / 100) return usage_error("--bump-revision is too large: " + text);
  return bump;
}

// A snapshot is older than what the clients of its store have seen. One that only becomes another
// snapshot is not restored yet.
absl::Status parse_bump(const FlagValues& values, migrate::Options& options) {
  const bool restores_snapshot =
      options.from.kind == places::Kind::kSnapshot && options.to.kind != places::Kind::kSnapshot;
  options.bump_by_clock = restores_snapshot && !values.is_set("bump-revision");
  if (values.is_set("bump-revision")) {
    KEELSON_ASSIGN_OR_RETURN(options.bump_revision,
                             parse_revision_bump(values.text("bump-revision")));
  }
  const bool bumps = options.bump_by_clock || options.bump_revision > 0;
  options.mark_compacted =
      values.is_set("mark-compacted") ? values.boolean("mark-compacted") : bumps;
  if (options.mark_compacted && !bumps)
    return usage_error("--mark-compacted requires --bump-revision");
  return absl::OkStatus();
}

// MemberList returns these values in Protobuf strings, which must be UTF-8.
absl::Status check_encoding(const FlagValues& values) {
  for (const char* name : {"name", "initial-advertise-peer-urls"}) {
    if (!base::is_utf8(values.text(name))) {
      return usage_error("--" + std::string(name) + " contains invalid UTF-8");
    }
  }
  return absl::OkStatus();
}

absl::Status check_live(const migrate::Options& options) {
  using places::Kind;
  if (options.while_in_use) {
    return usage_error("--while-in-use applies to the initial copy and cannot be used with --live");
  }
  if ((options.from.kind != Kind::kEtcd && !is_kine(options.from.kind)) ||
      options.to.kind != Kind::kEtcd) {
    return usage_error(
        "--live requires an etcd:URL or kine source and an etcd:URL destination; first create the "
        "destination without --live, then start its server");
  }
  if (options.from == options.to) return usage_error("--from and --to are the same");
  if (options.bump_revision > 0) {
    return usage_error("--bump-revision cannot be used with --live, which preserves revisions");
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<MigrateFlags> parse_migrate_flags(const FlagValues& values,
                                                 const Environment& environment) {
  MigrateFlags out;
  migrate::Options& options = out.options;
  KEELSON_ASSIGN_OR_RETURN(options, parse_source(values, environment));
  out.live = values.boolean("live");
  const bool calls_server = out.live || options.from.kind == places::Kind::kEtcd;
  KEELSON_ASSIGN_OR_RETURN(out.source_client,
                           parse_client_flags(values, environment, calls_server));
  KEELSON_RETURN_IF_ERROR(check_key_pair(values, out.source_client.tls));
  KEELSON_ASSIGN_OR_RETURN(options.to, parse_store(values, environment, "to"));
  KEELSON_RETURN_IF_ERROR(parse_bump(values, options));
  KEELSON_RETURN_IF_ERROR(check_encoding(values));
  options.decrypt = values.boolean("decrypt");
  options.disable_auth = values.boolean("disable-auth");
  options.member.name = values.text("name");
  options.member.peer_urls =
      absl::StrSplit(values.text("initial-advertise-peer-urls"), ',', absl::SkipEmpty());
  options.member.cluster_token = values.text("initial-cluster-token");
  // The restore of a snapshot stands in for etcdutl's, whose ID scripts may rely on.
  if (options.from.kind != places::Kind::kSnapshot)
    options.member.cluster_id = native::SeedClusterId::kRandom;
  KEELSON_ASSIGN_OR_RETURN(out.destination_client,
                           parse_destination_flags(values, environment, out.source_client));
  const client::Credentials& own = out.destination_client.credentials;
  out.same_credentials = own.user.empty() && own.token.empty() && !values.is_set("to-user");
  if (out.live) KEELSON_RETURN_IF_ERROR(check_live(options));
  return out;
}

}  // namespace keelson::cli
