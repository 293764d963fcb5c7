// Run by the build: writes the man page and the completions of shells, which are installed beside
// the server. usage: write_manual FOLDER VERSION DATE
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <string>

#include "shim/config/manual.h"

int main(int argc, char** argv) {
  using namespace keelson::config;
  if (argc != 4) {
    std::fputs("usage: write_manual FOLDER VERSION DATE\n", stderr);
    return 2;
  }
  const std::pair<const char*, std::string> files[] = {
      {"/keelson.1", man_page(argv[2], argv[3])},
      {"/keelson", bash_completion()},
      {"/_keelson", zsh_completion()},
      {"/keelson.fish", fish_completion()},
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
