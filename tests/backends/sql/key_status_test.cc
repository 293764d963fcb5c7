// The key status that other instances publish.
#include "backends/sql/crypt/key_status.h"

#include <gtest/gtest.h>

namespace keelson::sql {
namespace {

// A deeply nested value that was followed by another field overflowed the stack.
TEST(DecodeKeyStatus, IgnoresADeeplyNestedField) {
  const std::string nested = std::string(100'000, '[') + std::string(100'000, ']');
  EXPECT_EQ(decode_key_status(R"({"other":)" + nested + R"(,"writes":"w"})").writes, "w");
}

}  // namespace
}  // namespace keelson::sql
