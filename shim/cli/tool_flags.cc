#include "shim/cli/tool_flags.h"

#include <algorithm>

#include "shim/config/conninfo.h"
#include "shim/config/kine.h"

namespace keelson::main {

namespace {

using Flag = config::ToolFlag;

const Flag* find(std::span<const Flag> table, std::string_view name) {
  if (name == "h") name = "help";
  if (name == "w") name = "write-out";
  const auto at = std::ranges::find(table, name, &Flag::name);
  return at == table.end() ? nullptr : &*at;
}

std::string check(const Flag& flag, const std::string& value) {
  const std::string name = "--" + std::string(flag.name);
  if (flag.value.empty())
    return value == "true" || value == "false" ? "" : name + " is true or false";
  if (flag.value.find('|') == std::string_view::npos) return "";
  const std::string choices = "|" + std::string(flag.value) + "|";
  const bool known =
      value.find('|') == std::string::npos && choices.find("|" + value + "|") != std::string::npos;
  return known ? "" : name + " is one of " + std::string(flag.value);
}

}  // namespace

std::string ToolFlags::read(std::span<const Flag> table,
                            const std::vector<std::string>& arguments) {
  for (size_t i = 0; i < arguments.size(); ++i) {
    std::string_view text = arguments[i];
    if (!text.starts_with("-")) return "unexpected argument " + arguments[i];
    text.remove_prefix(text.starts_with("--") ? 2 : 1);
    const size_t equals = text.find('=');
    const Flag* flag = find(table, text.substr(0, equals));
    if (flag == nullptr) return "unknown flag " + arguments[i].substr(0, arguments[i].find('='));
    std::string value = "true";
    if (equals != std::string_view::npos) {
      value = text.substr(equals + 1);
    } else if (!flag->value.empty()) {
      if (++i == arguments.size()) return "--" + std::string(flag->name) + " needs a value";
      value = arguments[i];
    }
    if (std::string wrong = check(*flag, value); !wrong.empty()) return wrong;
    values_[std::string(flag->name)] = value;
  }
  return "";
}

std::string ToolFlags::text(std::string_view name, std::string fallback) const {
  const auto given = values_.find(name);
  if (given == values_.end()) return fallback;
  return given->second;
}

std::string prefix(std::string text) {
  while (text.ends_with('/')) text.pop_back();
  return text;
}

std::string read_endpoint(const ToolFlags& flags, const Environment& environment,
                          std::string_view name, migrate::Endpoint& out) {
  const std::string flag = "--" + std::string(name);
  const std::string variable = std::string("KEELSON_MIGRATE_") + (name == "from" ? "FROM" : "TO");
  const std::string text = flags.has(name) ? flags.text(name) : environment(variable);
  if (text.empty()) return flag + " is missing";
  std::string wrong = migrate::parse(text, out);
  if (!wrong.empty()) return flag + ": " + wrong;
  // Whoever moves from kine has its --endpoint at hand.
  if (out.kind == migrate::Kind::kKineSqlite) out.place = config::kine_file(out.place);
  if (out.kind == migrate::Kind::kKinePostgres && config::is_postgres_uri(out.place)) {
    out.place = config::kine_database(out.place);
  }
  return "";
}

std::string read_source(const ToolFlags& flags, const Environment& environment,
                        migrate::Options& out, ClientFiles& client) {
  std::string wrong = read_endpoint(flags, environment, "from", out.from);
  if (!wrong.empty()) return wrong;
  out.skip_hash_check = flags.on("skip-hash-check");
  out.wal_dir = flags.text("wal-dir");
  if (!out.wal_dir.empty() && out.from.kind != migrate::Kind::kNative) {
    return "--wal-dir is for --from=native:DIR";
  }
  out.encryption.file = flags.text("encryption-config");
  out.encryption.storage_prefix =
      prefix(flags.text("encryption-prefix", flags.text("etcd-prefix", "/registry")));
  out.postgres_schema = flags.text("backend-schema", "keelson");
  out.while_in_use = flags.on("while-in-use");
  client = {flags.text("cacert"), flags.text("cert"), flags.text("key")};
  return client.cert_file.empty() != client.key_file.empty() ? "--cert and --key come together"
                                                             : "";
}

void append_row(std::string& out, std::string_view left, size_t width, std::string_view right) {
  std::string row = "  " + std::string(left);
  row.resize(std::max<size_t>(row.size() + 2, width), ' ');
  out.append(row).append(right).append("\n");
}

void append_flags(std::string& out, std::span<const Flag> table) {
  for (const Flag& flag : table) {
    std::string left = "--" + std::string(flag.name);
    if (!flag.value.empty()) left.append(" ").append(flag.value);
    append_row(out, left, 38, flag.text);
  }
}

}  // namespace keelson::main
