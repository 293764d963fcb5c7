// Writes a YAML document with yaml-cpp, and repairs what that would write with another meaning. The
// document is a map, in which the calls alternate between a key and a value; in a list, each value
// is an item. Strings may hold any bytes, and the text has neither invalid UTF-8 nor control
// characters but line feeds and tabs. Not thread-safe.
#pragma once

#include <yaml-cpp/emitter.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::console {

class YamlWriter {
 public:
  explicit YamlWriter(size_t max_bytes) : max_bytes_(max_bytes) { open_map(); }

  // Once the text is longer than `max_bytes`, nothing more is added to it.
  bool full() const { return emitter_.size() > max_bytes_; }

  void key(std::string_view name);
  void key(uint32_t number) { literal(std::to_string(number)); }

  // The values.
  void literal(std::string_view text);  // a number, true, false, null or a time, written as it is
  void string(std::string_view text);
  void json(std::string_view document);  // REQUIRES: it is valid JSON
  void open_map() { open({YAML::BeginMap, YAML::EndMap}); }
  void open_list() { open({YAML::BeginSeq, YAML::EndSeq}); }
  void close();

  // A text that is too long is cut one byte after `max_bytes`.
  std::string finish() &&;

 private:
  struct Group {
    YAML::EMITTER_MANIP begin, end;
    bool begun = false;  // only at its first entry, since an empty group has another style
  };
  struct Insertion {
    size_t position = 0;  // in the emitter's text
    std::string text;
  };

  void open(Group group);
  // False if the text is full.
  bool begin_entry();
  void one_line(std::string_view text);
  void block(std::string_view text);

  const size_t max_bytes_;
  YAML::Emitter emitter_;
  std::vector<Group> groups_;
  std::vector<Insertion> block_indicators_;
};

}  // namespace keelson::console
