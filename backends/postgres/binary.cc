#include "backends/postgres/binary.h"

#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"

namespace keelson::postgres {

namespace {

// Of the types in pg_type.
constexpr uint32_t kBytea = 17, kInt8 = 20, kText = 25;

std::array<char, 8> be64(int64_t v) {
  std::array<char, 8> out;
  base::store_be64(out.data(), static_cast<uint64_t>(v));
  return out;
}

}  // namespace

BinaryParams::BinaryParams(sql::Params params) : count_(static_cast<int>(params.size())) {
  KEELSON_CHECK(params.size() <= kMost, "statements have few parameters");
  formats_.fill(1);
  for (size_t i = 0; i < params.size(); ++i) {
    std::string_view value;
    if (const auto* number = std::get_if<int64_t>(&params[i])) {
      numbers_[i] = be64(*number);
      value = {numbers_[i].data(), numbers_[i].size()};
    } else if (const auto* bytes = std::get_if<sql::Bytes>(&params[i])) {
      value = bytes->view;
    } else {
      const auto* text = std::get_if<sql::Text>(&params[i]);
      KEELSON_CHECK(text != nullptr, "no statement takes NULL");
      value = text->view;
    }
    values_[i] = value.data() == nullptr ? "" : value.data();  // to libpq a null pointer is NULL
    lengths_[i] = static_cast<int>(value.size());
  }
}

int64_t to_integer(std::string_view bytes) {
  KEELSON_CHECK(!bytes.empty() && bytes.size() <= 8, "the column is an integer");
  // Negative numbers keep their sign.
  auto out = static_cast<uint64_t>(int64_t{static_cast<signed char>(bytes.front())});
  for (char byte : bytes.substr(1)) out = out << 8 | static_cast<uint8_t>(byte);
  return static_cast<int64_t>(out);
}

void ArrayParam::append_be32(uint32_t v) {
  for (int shift = 24; shift >= 0; shift -= 8) elements_ += static_cast<char>(v >> shift);
}

void ArrayParam::append_value(std::string_view bytes) {
  append_be32(static_cast<uint32_t>(bytes.size()));
  elements_ += bytes;
}

void ArrayParam::add(const sql::Param& value) {
  ++count_;
  if (const auto* number = std::get_if<int64_t>(&value)) {
    oid_ = kInt8;
    const std::array<char, 8> bytes = be64(*number);
    append_value({bytes.data(), bytes.size()});
  } else if (const auto* bytes = std::get_if<sql::Bytes>(&value)) {
    oid_ = kBytea;
    append_value(bytes->view);
  } else if (const auto* text = std::get_if<sql::Text>(&value)) {
    oid_ = kText;
    append_value(text->view);
  } else {
    nulls_ = true;
    append_be32(UINT32_MAX);
  }
}

std::string_view ArrayParam::type() const {
  return oid_ == kInt8 ? "bigint[]" : oid_ == kText ? "text[]" : "bytea[]";
}

std::string ArrayParam::finish() {
  std::string body = std::move(elements_);
  elements_.clear();
  append_be32(count_ == 0 ? 0 : 1);  // dimensions
  append_be32(nulls_ ? 1 : 0);
  append_be32(oid_ == 0 ? kBytea : oid_);
  if (count_ != 0) {
    append_be32(count_);
    append_be32(1);  // the lower bound
  }
  elements_ += body;
  return std::move(elements_);
}

}  // namespace keelson::postgres
