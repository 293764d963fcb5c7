#include "shim/cli/migrate_flags.h"

#include "api/base/utf8.h"
#include "backends/sql/text.h"
#include "shim/config/migrate_table.h"

namespace keelson::main {

namespace {

std::string number(const std::string& text, int64_t& out) {
  out = 0;
  for (char c : text) {
    if (c < '0' || c > '9' || out > INT64_MAX / 100) return "--bump-revision is no number: " + text;
    out = out * 10 + (c - '0');
  }
  return text.empty() ? "--bump-revision is no number" : "";
}

// gRPC's messages, which tell them to every client, hold nothing else.
std::string check_encoding(const ToolFlags& values) {
  for (const char* name : {"name", "initial-advertise-peer-urls"}) {
    if (!base::is_utf8(values.text(name))) {
      return "--" + std::string(name) + " contains invalid UTF-8";
    }
  }
  return "";
}

std::string check_live(const MigrateFlags& flags) {
  using migrate::Kind;
  const auto [from, to] = std::pair(flags.options.from.kind, flags.options.to.kind);
  const bool kine = from == Kind::kKineSqlite || from == Kind::kKinePostgres;
  if (flags.options.while_in_use && (flags.live || !kine)) {
    return "--while-in-use is for making a store from kine's table";
  }
  if (flags.live && ((from != Kind::kEtcd && !kine) || to != Kind::kEtcd)) {
    return "--live goes from a running server, etcd:URL or kine's table, to another, etcd:URL; "
           "make the destination without --live first and start its server";
  }
  if (flags.live && flags.options.from == flags.options.to) return "--from and --to are the same";
  if (flags.live && flags.options.bump_revision > 0) return "--live keeps the revisions";
  return "";
}

}  // namespace

std::string parse_migrate_flags(const std::vector<std::string>& arguments,
                                const Environment& environment, MigrateFlags& out) {
  ToolFlags values;
  std::string wrong = values.read(config::migrate_flag_table(), arguments);
  if (!wrong.empty()) return wrong;
  out.help = values.on("help");
  if (out.help) return "";
  migrate::Options& options = out.options;
  wrong = read_source(values, environment, options, out.client);
  if (wrong.empty()) wrong = read_endpoint(values, environment, "to", options.to);
  if (wrong.empty()) wrong = number(values.text("bump-revision", "0"), options.bump_revision);
  if (wrong.empty()) wrong = check_encoding(values);
  if (!wrong.empty()) return wrong;
  options.mark_compacted = values.on("mark-compacted");
  options.disable_auth = values.on("disable-auth");
  options.member.name = values.text("name", "default");
  options.member.peer_urls =
      sql::parted(values.text("initial-advertise-peer-urls", "http://localhost:2380"), ',');
  options.member.cluster_token = values.text("initial-cluster-token", "etcd-cluster");
  out.to_client = {values.text("to-cacert", out.client.ca_file),
                   values.text("to-cert", out.client.cert_file),
                   values.text("to-key", out.client.key_file)};
  if (out.to_client.cert_file.empty() != out.to_client.key_file.empty()) {
    return "--to-cert and --to-key come together";
  }
  out.live = values.on("live");
  if (std::string refused = check_live(out); !refused.empty()) return refused;
  if (options.mark_compacted && options.bump_revision == 0) {
    return "--mark-compacted needs --bump-revision";
  }
  return "";
}

std::string migrate_help() {
  std::string out =
      "usage: keelson migrate --from STORE --to STORE [FLAG...]\n\n"
      "Moves a store that is at rest into an empty one: keys, values, revisions, versions, "
      "leases.\n"
      "What was written is read back and compared before it counts; a run that was killed is\n"
      "started again.\n\n"
      "STORE is one of\n";
  for (const config::MigrateStore& store : config::migrate_store_table()) {
    append_row(out, store.form, 21, store.text);
  }
  out +=
      "\nWith --live what the source commits is made again at the destination, which was made "
      "from\n"
      "the source before, until SIGUSR1: then both are compared, and clients may move over.\n\n"
      "A URL with a password is better put into KEELSON_MIGRATE_FROM or KEELSON_MIGRATE_TO.\n\n";
  append_flags(out, config::migrate_flag_table());
  return out;
}

}  // namespace keelson::main
