// Tests as text. A file has blocks of commands, a line `----`, and what those commands print. With
// KEELSON_REWRITE=1 the printed part is written anew, so a change of behaviour is read as a diff.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <sstream>
#include <string>
#include <vector>

namespace keelson::tests {

// Carries out one command, and returns the lines that it prints.
using RunCommand = std::function<std::string(const std::string&)>;

// The same text with what is printed now.
inline std::string play_trace(const std::string& text, const RunCommand& run) {
  std::string out, printed;
  std::istringstream lines(text);
  bool expected = false;
  for (std::string line; std::getline(lines, line);) {
    if (line == "----") {
      out += "----\n" + printed;
      printed.clear();
      expected = true;
    } else if (line.empty()) {
      out += "\n";
      expected = false;
    } else if (!expected) {
      out += line + "\n";
      if (line.front() != '#') printed += run(line);
    }
  }
  return out;
}

// The names of the files in `folder`, without `.txt`.
inline std::vector<std::string> trace_names(const std::string& folder) {
  std::vector<std::string> out;
  for (const auto& file : std::filesystem::directory_iterator(folder))
    out.push_back(file.path().stem().string());
  std::ranges::sort(out);
  return out;
}

inline void expect_trace(const std::string& folder, const std::string& name,
                         const RunCommand& run) {
  const std::string path = folder + "/" + name + ".txt";
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  const std::string now = play_trace(text.str(), run);
  if (std::getenv("KEELSON_REWRITE") != nullptr) {
    std::ofstream(path) << now;
  } else {
    EXPECT_EQ(now, text.str());
  }
}

}  // namespace keelson::tests
