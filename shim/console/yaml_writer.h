// Writes a YAML document in the block style of kubectl. The document is a map, in which the calls
// alternate between a key and a value; in a list, each value is an item. Strings may hold any
// bytes, and the text is valid UTF-8. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::console {

class YamlWriter {
 public:
  explicit YamlWriter(size_t max_bytes) : max_bytes_(max_bytes) {}

  // Once the text is longer than `max_bytes`, nothing more is added to it.
  bool full() const { return out_.size() > max_bytes_; }

  void key(std::string_view name);
  void key(uint32_t number);

  // The values.
  void literal(std::string_view text);  // a number, true, false, null or a time, written as it is
  void string(std::string_view text);
  void json(std::string_view document);  // REQUIRES: it is valid JSON
  void open_map() { open(false); }
  void open_list() { open(true); }
  void close();

  std::string finish() &&;

 private:
  struct Level {
    size_t indent = 0;
    bool list = false, empty = true;
  };

  void open(bool list);
  void begin_entry();
  void begin_value();
  void block(std::string_view text);
  void new_line(size_t indent);
  void put(std::string_view text);

  const size_t max_bytes_;
  std::string out_;
  std::vector<Level> levels_{Level()};
  bool after_dash_ = false;  // an item's first entry continues the line of its dash
};

}  // namespace keelson::console
