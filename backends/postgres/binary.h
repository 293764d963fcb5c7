// Values in PostgreSQL's binary format (the documentation's "Frontend/Backend Protocol"; arrays as
// array_send writes them).
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "backends/sql/driver/session.h"

namespace keelson::postgres {

// Parameters as libpq takes them: numbers as eight bytes, big-endian; bytes and texts as they are,
// by views. REQUIRES: no NULL; at most kMost.
class BinaryParams {
 public:
  static constexpr size_t kMost = 16;
  explicit BinaryParams(sql::Params params);
  BinaryParams(const BinaryParams&) = delete;
  BinaryParams& operator=(const BinaryParams&) = delete;

  int count() const { return count_; }
  const char* const* values() const { return values_.data(); }
  const int* lengths() const { return lengths_.data(); }
  const int* formats() const { return formats_.data(); }

 private:
  int count_ = 0;
  std::array<std::array<char, 8>, kMost> numbers_;
  std::array<const char*, kMost> values_;
  std::array<int, kMost> lengths_, formats_;
};

// A column of type smallint, integer, bigint or boolean.
int64_t to_integer(std::string_view bytes);

// A column of rows as one array parameter. Its type is that of the first value that is not NULL.
class ArrayParam {
 public:
  void add(const sql::Param& value);
  std::string_view type() const;  // "bigint[]", "bytea[]" or "text[]"
  std::string finish();

 private:
  void append_be32(uint32_t v);
  void append_value(std::string_view bytes);

  std::string elements_;
  uint32_t count_ = 0;
  bool nulls_ = false;
  uint32_t oid_ = 0;  // 0: not known yet
};

}  // namespace keelson::postgres
