// Run by the build: writes the man page, the shell completions and the flag reference.
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <string>

#include "cli/commands/manual.h"

int main(int argc, char** argv) {
  using namespace keelson::cli;
  if (argc != 4) {
    std::fputs("usage: write_manual DIRECTORY VERSION DATE\n", stderr);
    return 2;
  }
  const CommandTable table = command_table();
  const std::pair<const char*, std::string> files[] = {
      {"/keelson.1", man_page(table, argv[2], argv[3])},
      {"/keelson", bash_completion(table)},
      {"/_keelson", zsh_completion(table)},
      {"/keelson.fish", fish_completion(table)},
      {"/flags.md", flag_reference(table)},
  };
  for (const auto& [name, text] : files) {
    const std::string path = argv[1] + std::string(name);
    std::ofstream out(path, std::ios::binary);
    out << text << std::flush;
    if (!out) {
      std::fprintf(stderr, "%s: %s\n", path.c_str(), std::strerror(errno));
      return 1;
    }
  }
  return 0;
}
