#include "cli/commands/restore_flags.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/numbers.h"
#include "api/base/utf8.h"
#include "cli/commands/past_access.h"
#include "cli/commands/store_flags.h"
#include "shim/config/text.h"
#include "shim/config/url.h"

namespace keelson::cli {

namespace {

absl::StatusOr<int64_t> parse_count(const FlagValues& values, const std::string& name, int min) {
  int64_t out = 0;
  // Leaves room to add a revision and a bump without overflow.
  if (absl::SimpleAtoi(values.text(name), &out) && out >= min && out <= INT64_MAX / 10) return out;
  return usage_error("--" + name + " must be an integer of at least " + std::to_string(min) +
                     ", not " + config::quoted(values.text(name)));
}

absl::Status reject_flags(const FlagValues& values, std::initializer_list<const char*> names,
                          const std::string& reason) {
  for (const std::string name : names) {
    if (values.is_set(name)) return usage_error("--" + name + " " + reason);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<model::Member>> parse_initial_cluster(const std::string& text) {
  std::map<std::string, std::set<std::string>> urls_by_name;
  std::set<std::string> seen;
  for (std::string_view item : config::split(text, ',')) {
    const size_t equals = item.find('=');
    if (equals == 0 || equals == std::string_view::npos)
      return usage_error("--initial-cluster must be a list of NAME=URL");
    config::Url url;
    if (const std::string error = config::parse_url(item.substr(equals + 1), url); !error.empty())
      return usage_error("--initial-cluster: " + error);
    if (!seen.insert(url.text).second)
      return usage_error("--initial-cluster lists " + url.text + " twice");
    urls_by_name[std::string(item.substr(0, equals))].insert(url.text);
  }
  std::vector<model::Member> out;
  for (const auto& [name, urls] : urls_by_name)
    out.push_back({{}, name, {urls.begin(), urls.end()}, {}, false});
  return out;
}

absl::StatusOr<native::SeedMember> parse_member(const FlagValues& values) {
  native::SeedMember out{values.text("name"), {}, values.text("initial-cluster-token")};
  out.cluster_id = native::SeedClusterId::kFromContent;
  const std::string given = values.text("initial-advertise-peer-urls");
  if (!base::is_utf8(out.name + given + values.text("initial-cluster")))
    return usage_error("a member's name or URL contains invalid UTF-8");
  std::vector<config::Url> urls;
  const std::string error =
      config::parse_urls(given.empty() ? "http://localhost:2380" : given, urls);
  if (!error.empty()) return usage_error("--initial-advertise-peer-urls: " + error);
  out.peer_urls = config::texts_of(urls);
  if (!values.is_set("initial-cluster")) return out;
  KEELSON_ASSIGN_OR_RETURN(out.initial_members,
                           parse_initial_cluster(values.text("initial-cluster")));
  const auto self = std::ranges::find(out.initial_members, out.name, &model::Member::name);
  if (self == out.initial_members.end())
    return usage_error("--initial-cluster does not list --name " + config::quoted(out.name));
  if (!given.empty() && self->peer_urls != out.peer_urls) {
    return usage_error("--initial-advertise-peer-urls differs from the URLs of " + out.name +
                       " in --initial-cluster");
  }
  out.peer_urls = self->peer_urls;
  return out;
}

absl::StatusOr<migrate::Options> parse_restore_destination(const FlagValues& values,
                                                           const Environment& environment) {
  if (values.is_set("to") && values.is_set("data-dir"))
    return usage_error("--to and --data-dir cannot be used together");
  const std::string text = values.is_set("data-dir") ? "native:" + values.text("data-dir")
                           : values.is_set("to")     ? values.text("to")
                                                     : environment("KEELSON_RESTORE_TO");
  if (text.empty())
    return usage_error("--to or --prefix is required, or --only-key or --namespace");
  migrate::Options out;
  const absl::StatusOr<places::Endpoint> parsed = parse_store_url(text, values, environment, true);
  if (!parsed.ok() && (text.starts_with("postgres") || text.starts_with("mysql")))
    return usage_error("--to: " + base::error_text(parsed.status()));
  if (parsed.ok()) out.to = *parsed;
  if (!parsed.ok() || is_kine(out.to.kind) || out.to.kind == places::Kind::kEtcd) {
    return usage_error(
        "--to must be native:DIR, sqlite:FILE, postgres:URL, mysql:URL or snapshot:FILE; for a "
        "running server, use --prefix");
  }
  out.postgres_schema = values.text("backend-schema");
  out.disable_auth = values.boolean("disable-auth");
  if (out.to.kind == places::Kind::kNative) {
    KEELSON_ASSIGN_OR_RETURN(out.member, parse_member(values));
    return out;
  }
  KEELSON_RETURN_IF_ERROR(reject_flags(values, {"initial-cluster", "initial-advertise-peer-urls"},
                                       "requires --to=native:DIR"));
  return out;
}

absl::StatusOr<undo::KeyOptions> parse_key_options(const FlagValues& values) {
  undo::KeyOptions out{values.all("prefix"),      values.all("only-key"),
                       values.all("namespace"),   storage_root(values),
                       values.boolean("dry-run"), values.boolean("skip-existing"),
                       values.boolean("prune"),   values.boolean("match-longer-names")};
  if (out.prune && out.prefixes.empty() && out.namespaces.empty())
    return usage_error("--prune requires --prefix or --namespace");
  if (out.prune && out.skip_existing)
    return usage_error("--prune and --skip-existing cannot be used together");
  for (const std::string& prefix : out.prefixes) {
    if (!out.prune || prefix.ends_with('/')) continue;
    return usage_error("with --prune, --prefix must end with a slash; " + config::quoted(prefix) +
                       " would also delete the keys of longer names");
  }
  for (const std::string& name : out.namespaces) {
    if (name.find_first_of("/,") == std::string::npos) continue;
    return usage_error("--namespace takes one name, such as shop, and may be repeated; not " +
                       config::quoted(name));
  }
  return out;
}

}  // namespace

std::optional<absl::Time> parse_time(std::string text) {
  if (text.size() > 10 && text[10] == ' ') text[10] = 'T';
  absl::Time out;
  if (!absl::ParseTime(absl::RFC3339_full, text, &out, nullptr)) return std::nullopt;
  return out;
}

absl::StatusOr<backup::Target> parse_restore_target(const FlagValues& values) {
  backup::Target out;
  if (values.is_set("to-time") && values.is_set("to-revision"))
    return usage_error("--to-time and --to-revision cannot be used together");
  if (values.is_set("to-revision")) {
    KEELSON_ASSIGN_OR_RETURN(out.revision, parse_count(values, "to-revision", 1));
  }
  if (!values.is_set("to-time")) return out;
  out.time = parse_time(values.text("to-time"));
  if (out.time) return out;
  return usage_error(
      "--to-time must be RFC 3339 with a time zone, such as 2026-01-31T14:05:00Z, not " +
      config::quoted(values.text("to-time")));
}

absl::StatusOr<RestoreFlags> parse_restore_flags(const FlagValues& values,
                                                 const Environment& environment) {
  RestoreFlags out;
  out.source.timeline = values.text("timeline");
  KEELSON_ASSIGN_OR_RETURN(out.source.target, parse_restore_target(values));
  for (const std::string name : {"prefix", "only-key", "namespace"}) {
    if (!values.is_set(name)) continue;
    KEELSON_RETURN_IF_ERROR(reject_flags(
        values,
        {"to", "data-dir", "initial-cluster", "bump-revision", "mark-compacted", "disable-auth"},
        "cannot be used with --" + name + ", which writes into the running server at --endpoint"));
    // An unset shell variable must not overwrite the whole store.
    KEELSON_RETURN_IF_ERROR(reject_empty_values(values, {name.c_str()}));
    KEELSON_ASSIGN_OR_RETURN(out.keys, parse_key_options(values));
  }
  if (out.keys) return out;
  KEELSON_RETURN_IF_ERROR(reject_flags(values, {"snapshot"},
                                       "requires --prefix, --only-key or --namespace; `keelson "
                                       "migrate` creates a store from a snapshot"));
  KEELSON_RETURN_IF_ERROR(reject_flags(
      values, {"dry-run", "skip-existing", "prune", "match-longer-names", "endpoint", "endpoints"},
      "requires --prefix, --only-key or --namespace"));
  KEELSON_ASSIGN_OR_RETURN(out.destination, parse_restore_destination(values, environment));
  if (values.is_set("bump-revision")) {
    KEELSON_ASSIGN_OR_RETURN(out.source.bump, parse_count(values, "bump-revision", 0));
  }
  out.source.mark_compacted = values.boolean("mark-compacted");
  out.source.several_members = out.destination.member.initial_members.size() > 1;
  return out;
}

}  // namespace keelson::cli
