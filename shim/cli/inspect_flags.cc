#include "shim/cli/inspect_flags.h"

#include <algorithm>

#include "api/base/check.h"
#include "shim/config/encryption_table.h"
#include "shim/config/migrate_table.h"

namespace keelson::main {

namespace {

std::span<const config::ToolFlag> table() {
  const auto commands = config::encryption_command_table();
  const auto at = std::ranges::find(commands, "inspect", &config::EncryptionCommand::name);
  KEELSON_CHECK(at != commands.end(), "the table has inspect");
  return at->flags;
}

}  // namespace

std::string parse_inspect_flags(const std::vector<std::string>& arguments,
                                const Environment& environment, InspectFlags& out) {
  ToolFlags values;
  if (std::string wrong = values.read(table(), arguments); !wrong.empty()) return wrong;
  out.help = values.on("help");
  if (out.help) return "";
  std::string wrong = read_source(values, environment, out.source, out.client);
  if (!wrong.empty()) return wrong;
  using migrate::Kind;
  const Kind from = out.source.from.kind;
  if (out.source.while_in_use && from != Kind::kKineSqlite && from != Kind::kKinePostgres)
    return "--while-in-use is for kine's table";
  out.keys_file = values.text("keys");
  if (values.has("keys") && out.keys_file.empty()) return "--keys names no file";
  out.storage_prefix = prefix(values.text("etcd-prefix", "/registry"));
  out.json = values.text("write-out", "table") == "json";
  return "";
}

std::string inspect_help() {
  std::string out =
      "usage: keelson encryption inspect --from STORE [--keys FILE] [FLAG...]\n\n"
      "Counts the values of a store by resource, and by who sealed them: kube-apiserver, with\n"
      "which of its keys, or nobody. With --keys each is tried; the exit code is 1 if one does\n"
      "not open. What a kms plugin has the key of is counted, not tried.\n\n"
      "STORE is one of\n";
  // What stands behind a semicolon is of --to.
  for (const config::MigrateStore& store : config::migrate_store_table())
    append_row(out, store.form, 21, store.text.substr(0, store.text.find(';')));
  out += "\nA URL with a password is better put into KEELSON_MIGRATE_FROM.\n\n";
  append_flags(out, table());
  return out;
}

}  // namespace keelson::main
