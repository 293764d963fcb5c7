// Shell completions. Each script finds the command typed so far and offers what can follow it.
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "cli/commands/manual.h"
#include "cli/commands/server_flags.h"

namespace keelson::cli {

namespace {

constexpr char kBashScript[] = R"sh(# bash completion for keelson(1).
_keelson() {
  local word=${COMP_WORDS[COMP_CWORD]} flag=${COMP_WORDS[COMP_CWORD - 1]}
  local scope=keelson i commands flags booleans
  for ((i = 1; i < COMP_CWORD; i++)); do
    case "$scope ${COMP_WORDS[i]}" in
      @COMMANDS@) scope+=" ${COMP_WORDS[i]}" ;;
      *) break ;;
    esac
  done
  case $scope in
@SCOPES@  esac
  ((i == COMP_CWORD)) || commands=
  COMPREPLY=()
  # bash splits --flag=value into three words; the last may be missing.
  if [[ $word == '=' ]]; then
    word=
  elif [[ $flag == '=' ]]; then
    flag=${COMP_WORDS[COMP_CWORD - 2]}
  elif [[ " $booleans " == *" $flag "* ]]; then
    flag=
  fi
  case "$scope $flag" in
@VALUES@    *' --'*) ;;
    *) COMPREPLY=($(compgen -W "$commands $flags" -- "$word")) ;;
  esac
}
complete -F _keelson keelson
)sh";

constexpr char kZshScript[] = R"sh(#compdef keelson
# zsh completion for keelson(1).
local scope=keelson
while (( CURRENT > 2 )); do
  case "$scope ${words[2]}" in
    @COMMANDS@) scope+=" ${words[2]}" ;;
    *) break ;;
  esac
  shift words
  (( CURRENT-- ))
done
case $scope in
@SCOPES@esac
)sh";

constexpr char kFishScript[] = R"sh(# fish completion for keelson(1).
function __keelson_scope_is
  set -l scope keelson
  set -l words (commandline -opc)
  set -e words[1]
  for word in $words
    contains -- "$scope $word" @COMMANDS@; or break
    set scope "$scope $word"
  end
  test "$scope" = "$argv"
end
complete -c keelson -f
)sh";

// What can follow "keelson" or "keelson COMMAND".
struct Scope {
  std::string title;
  std::vector<Command> commands;
  std::vector<Flag> flags;
};

std::vector<Scope> scopes_of(CommandTable table) {
  std::vector<Scope> scopes = {{"keelson", subcommands(table, ""), {}}};
  for (const config::FlagSpec& spec : config::flag_table()) {
    if (spec.handling != config::Handling::kBuilt || is_file_only(spec)) continue;
    scopes[0].flags.push_back(to_flag(spec));
  }
  for (const Command& command : table) {
    scopes.push_back({command.title(),
                      subcommands(table, command.path),
                      {command.flags.begin(), command.flags.end()}});
  }
  for (Scope& scope : scopes) scope.flags.push_back(kHelpFlag);
  return scopes;
}

std::string quoted_titles(CommandTable table, const char* separator) {
  return absl::StrJoin(table, separator, [](std::string* out, const Command& command) {
    out->append("'" + command.title() + "'");
  });
}

std::string command_names(const Scope& scope) {
  return absl::StrJoin(scope.commands, " ", [](std::string* out, const Command& command) {
    out->append(command.name());
  });
}

std::string choices_of(const Flag& flag) {
  return absl::StrReplaceAll(std::string(flag.value), {{"|", " "}});
}

std::string first_sentence(std::string_view text) {
  if (text.ends_with('.')) text.remove_suffix(1);
  return std::string(text.substr(0, text.find(". ")));
}

// The branch of the case statement that completes the flag's value, or "".
std::string bash_value(const Scope& scope, const Flag& flag) {
  const bool is_path = flag.value == "FILE" || flag.value == "DIR";
  if (!is_path && !flag.has_choices()) return "";
  std::string action = flag.value == "FILE" ? "-f" : "-d";
  if (!is_path) action = "-W '" + choices_of(flag) + "'";
  return "    '" + scope.title + " --" + std::string(flag.name) + "') " +
         (is_path ? "compopt -o filenames; " : "") + "COMPREPLY=($(compgen " + action +
         " -- \"$word\")) ;;\n";
}

std::string zsh_value(const Flag& flag) {
  if (flag.is_boolean()) return "";
  if (flag.has_choices()) return ":value:(" + choices_of(flag) + ")";
  if (flag.value == "FILE") return ":file:_files";
  return flag.value == "DIR" ? ":directory:_files -/" : ":value: ";
}

std::string zsh_flag(const Flag& flag) {
  const std::string text = absl::StrReplaceAll(
      first_sentence(flag.help), {{"'", "'\\''"}, {"[", "\\["}, {"]", "\\]"}, {"\\", "\\\\"}});
  return "'--" + std::string(flag.name) + (flag.is_boolean() ? "[" : "=[") + text + "]" +
         zsh_value(flag) + "'";
}

std::string fish_value(const Flag& flag) {
  if (flag.is_boolean()) return "";
  if (flag.has_choices()) return " -x -a '" + choices_of(flag) + "'";
  if (flag.value == "FILE") return " -r -F";
  return flag.value == "DIR" ? " -x -a '(__fish_complete_directories)'" : " -x";
}

std::string fish_rule(const Scope& scope, const std::string& options, std::string_view help) {
  return "complete -c keelson -n '__keelson_scope_is " + scope.title + "' " + options + " -d '" +
         absl::StrReplaceAll(first_sentence(help), {{"'", "\\'"}, {"\\", "\\\\"}}) + "'\n";
}

}  // namespace

std::string bash_completion(CommandTable table) {
  std::string scopes, values;
  for (const Scope& scope : scopes_of(table)) {
    std::string flags, booleans;
    for (const Flag& flag : scope.flags) {
      flags.append(" --").append(flag.name);
      if (flag.is_boolean()) booleans.append(" --").append(flag.name);
      values += bash_value(scope, flag);
    }
    scopes += "    '" + scope.title + "')\n      commands='" + command_names(scope) + "'\n";
    scopes += "      flags='" + flags + "'\n      booleans='" + booleans + "'\n      ;;\n";
  }
  return absl::StrReplaceAll(
      kBashScript,
      {{"@COMMANDS@", quoted_titles(table, " | ")}, {"@SCOPES@", scopes}, {"@VALUES@", values}});
}

std::string zsh_completion(CommandTable table) {
  std::string scopes;
  for (const Scope& scope : scopes_of(table)) {
    scopes += "  '" + scope.title + "')\n    _arguments";
    if (!scope.commands.empty()) scopes += " '1:command:(" + command_names(scope) + ")'";
    for (const Flag& flag : scope.flags) scopes += " \\\n      " + zsh_flag(flag);
    scopes += "\n    ;;\n";
  }
  return absl::StrReplaceAll(kZshScript,
                             {{"@COMMANDS@", quoted_titles(table, " | ")}, {"@SCOPES@", scopes}});
}

std::string fish_completion(CommandTable table) {
  std::string out = absl::StrReplaceAll(kFishScript, {{"@COMMANDS@", quoted_titles(table, " ")}});
  for (const Scope& scope : scopes_of(table)) {
    for (const Command& command : scope.commands) {
      out += fish_rule(scope, "-a " + std::string(command.name()), command.summary);
    }
    for (const Flag& flag : scope.flags) {
      out += fish_rule(scope, "-l " + std::string(flag.name) + fish_value(flag), flag.help);
    }
  }
  return out;
}

}  // namespace keelson::cli
