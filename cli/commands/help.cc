// The output of --help.

#include "cli/commands/manual.h"
#include "cli/commands/server_flags.h"
#include "shim/config/text.h"

namespace keelson::cli {

namespace {

constexpr size_t kHelpColumns = 80;

std::string wrapped(std::string_view text, size_t indent) {
  std::string out, line;
  for (const std::string_view word : config::split(text, ' ')) {
    if (!line.empty() && line.size() + 1 + word.size() > kHelpColumns) {
      out += line + "\n";
      line.clear();
    }
    line.append(line.empty() ? indent : 1, ' ').append(word);
  }
  return out + line + "\n";
}

std::string help_paragraphs(std::string_view text) {
  std::string out;
  for (const std::string_view paragraph : config::split(text, '\n')) {
    if (!paragraph.empty()) out += "\n" + wrapped(paragraph, 0);
  }
  return out;
}

std::string help_entry(std::string_view term, std::string_view text) {
  return "  " + std::string(term) + "\n" + wrapped(text, 6);
}

std::string help_flag(const Flag& flag, std::string_view text) {
  std::string term = flag.synopsis();
  if (flag.has_default()) term += " (default: " + std::string(flag.default_value) + ")";
  return help_entry(term, text);
}

}  // namespace

std::string usage_text(CommandTable table) {
  std::string out =
      "Usage:\n" + help_entry("keelson [flags]", "Start a server for the etcd v3 API.");
  out += help_entry("keelson --config-file FILE",
                    "Start a server that is configured by a YAML file only.");
  for (const Command& command : table) {
    if (command.handler == nullptr) continue;
    out += help_entry(command.synopsis(), std::string(command.summary) + ".");
  }
  out += help_entry("keelson --version", "Print the version.");
  return out + help_entry("keelson [COMMAND] --help", "List the flags of the server or a command.");
}

std::string server_help(CommandTable table) {
  std::string out = usage_text(table) + help_paragraphs(kServerFlagRules);
  for (const ServerFlagGroup& group : server_flag_groups()) {
    out += "\n" + std::string(group.title) + ":\n";
    for (const config::FlagSpec& spec : group.flags) {
      if (spec.type != config::FlagType::kIgnored) out += help_flag(to_flag(spec), help_of(spec));
    }
  }
  return out;
}

std::string command_help(CommandTable table, const Command& command) {
  std::string out = "Usage: " + command.synopsis() + "\n";
  out += help_paragraphs(std::string(command.summary) + ".") + help_paragraphs(command.description);
  for (const Term& term : command.terms) out += help_entry(term.name, term.text);
  const std::vector<Command> nested = subcommands(table, command.path);
  if (!nested.empty()) out += "\nCommands:\n";
  for (const Command& each : nested)
    out += help_entry(each.name(), std::string(each.summary) + ".");
  out += "\nFlags:\n";
  for (const Flag& flag : command.flags) out += help_flag(flag, flag.help);
  return out + help_flag(kHelpFlag, kHelpFlag.help);
}

}  // namespace keelson::cli
