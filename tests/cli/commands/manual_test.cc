// The generated texts, checked against the tables.
#include "cli/commands/manual.h"

#include <gmock/gmock.h>

#include <cstdio>
#include <fstream>
#include <set>
#include <sstream>

#include "cli/commands/server_flags.h"
#include "shim/config/text.h"
#include "tests/support/temp_folder.h"

namespace keelson::cli {
namespace {

using testing::HasSubstr;
using testing::Not;

// The words of a text that begin with "--", without dashes and what follows the name.
std::set<std::string> flags_in(std::string_view text) {
  std::set<std::string> out;
  for (size_t at = 0; (at = text.find("--", at)) != std::string_view::npos;) {
    at += 2;
    const size_t end = text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.", at);
    std::string_view name = text.substr(at, end - at);
    if (name.ends_with('.')) name.remove_suffix(1);  // of the sentence
    out.emplace(name);
  }
  return out;
}

// roff's text as a reader sees it, but for the fonts.
std::string plain(std::string text) {
  for (size_t at; (at = text.find("\\-")) != std::string::npos;) text.erase(at, 1);
  return text;
}

TEST(Manual, ManPageNamesEveryFlagOfEveryCommand) {
  const std::string page = plain(man_page(command_table(), "1.2.3", "2026-01-31"));
  EXPECT_THAT(page, testing::StartsWith(".TH KEELSON 1 \"2026-01-31\" \"keelson 1.2.3\""));
  const std::set<std::string> found = flags_in(page);
  for (const config::FlagSpec& spec : config::flag_table()) {
    if (!spec.name.starts_with("yaml:")) {
      EXPECT_TRUE(found.contains(std::string(spec.name))) << spec.name;
    }
  }
  for (const Command& command : command_table()) {
    EXPECT_THAT(page, HasSubstr(".SS " + command.title()));
    for (const Flag& flag : command.flags) {
      EXPECT_TRUE(found.contains(std::string(flag.name))) << flag.name;
    }
    for (const Term& term : command.terms) EXPECT_THAT(page, HasSubstr(term.name));
  }
}

TEST(Manual, FlagReferenceIsUpToDate) {
  std::ostringstream committed;
  committed << std::ifstream(KEELSON_FLAG_REFERENCE).rdbuf();
  EXPECT_TRUE(committed.str() == flag_reference(command_table()))
      << KEELSON_FLAG_REFERENCE " is stale; run ./dev docs";
}

TEST(Manual, FlagReferenceHasDefaultsAndVariables) {
  const std::string page = flag_reference(command_table());
  EXPECT_THAT(page, HasSubstr("| `--max-txn-ops N` | `128` | `ETCD_MAX_TXN_OPS` | "));
  EXPECT_THAT(page, HasSubstr("| `--debug` | `false` | `KINE_DEBUG` | "));
  EXPECT_THAT(page, HasSubstr("| `ETCD_KEY_FILE`, `KINE_KEY_FILE` | "));
  EXPECT_THAT(page, HasSubstr("| `--write-out table\\|json` | `table` | "));
  EXPECT_THAT(page, Not(HasSubstr("`ETCD_VERSION`")));
}

// A line of text that began with a dot or a quote would be a request that roff does not know.
TEST(Manual, ManPageHasKnownRequestsOnly) {
  const std::set<std::string_view> known = {".TH", ".SH", ".SS", ".TP", ".PP", ".B", ".I",
                                            ".BI", ".BR", ".IR", ".br", ".nh", ".ad"};
  const std::string page = man_page(command_table(), "1.2.3", "2026-01-31");
  for (std::string_view line : config::split(page, '\n')) {
    if (line.starts_with('.')) {
      EXPECT_TRUE(known.contains(line.substr(0, line.find(' ')))) << line;
    }
    EXPECT_FALSE(line.starts_with('\'')) << line;
  }
}

TEST(Manual, EveryShellIsOfferedWhatHasAnEffect) {
  std::set<std::string> offered;
  for (const config::FlagSpec& spec : config::flag_table()) {
    if (spec.handling == config::Handling::kBuilt && !is_file_only(spec))
      offered.emplace(spec.name);
  }
  for (const Command& command : command_table()) {
    for (const Flag& flag : command.flags) offered.emplace(flag.name);
  }
  EXPECT_TRUE(offered.contains("data-dir") && offered.contains("to-cacert") &&
              offered.contains("etcd-prefix"));
  EXPECT_FALSE(offered.contains("enable-pprof") || offered.contains("discovery"));
  const std::string fish = fish_completion(command_table());
  for (const std::string& name : offered) {
    EXPECT_TRUE(flags_in(bash_completion(command_table())).contains(name)) << name;
    EXPECT_TRUE(flags_in(zsh_completion(command_table())).contains(name)) << name;
    EXPECT_THAT(fish, HasSubstr(" -l " + name + " "));
  }
  EXPECT_FALSE(flags_in(bash_completion(command_table())).contains("enable-pprof"));
  EXPECT_THAT(fish, Not(HasSubstr("enable-pprof")));
}

TEST(Manual, ValuesAreCompletedByWhatAFlagTakes) {
  const std::string bash = bash_completion(command_table()), zsh = zsh_completion(command_table()),
                    fish = fish_completion(command_table());
  EXPECT_THAT(bash, Not(HasSubstr("@")));
  EXPECT_THAT(zsh, HasSubstr("'--config-file=[YAML configuration file]:file:_files"));
  EXPECT_THAT(zsh, HasSubstr("]:value:(native postgres mysql sqlite memory)'"));
  EXPECT_THAT(
      fish,
      HasSubstr("-l backend -x -a 'native postgres mysql sqlite memory' -d 'Storage backend'"));
  EXPECT_THAT(fish, HasSubstr("database server\\'s certificate"));
  EXPECT_THAT(zsh, HasSubstr("database server'\\''s certificate"));
}

// What bash offers for the last of `words`.
std::string complete_in_bash(const std::string& words) {
  const std::string script = tests::temp_folder("completion") + "/complete";
  std::ofstream(script)
      << bash_completion(command_table()) << "COMP_WORDS=(keelson " << words << ")\n"
      << "COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _keelson; echo -n ${COMPREPLY[*]}\n";
  FILE* bash = popen(("bash '" + script + "'").c_str(), "r");
  if (bash == nullptr) return "cannot run bash";
  std::string out(4096, '\0');
  out.resize(std::fread(out.data(), 1, out.size(), bash));
  EXPECT_EQ(pclose(bash), 0);
  return out;
}

TEST(Manual, BashCompletesCommandsFlagsAndChoices) {
  EXPECT_EQ(complete_in_bash("en"), "encryption");
  EXPECT_EQ(complete_in_bash("--debug en"), "");
  EXPECT_EQ(complete_in_bash("encryption ''"), "status rotate verify inspect --help");
  EXPECT_EQ(complete_in_bash("encryption inspect --ke"), "--keys --key");
  EXPECT_EQ(complete_in_bash("encryption status --write-out = j"), "json");
  EXPECT_EQ(complete_in_bash("migrate --live --to-k"), "--to-key");
  EXPECT_EQ(complete_in_bash("--backend ''"), "native postgres mysql sqlite memory");
  EXPECT_EQ(complete_in_bash("--name ''"), "");
}

}  // namespace
}  // namespace keelson::cli
