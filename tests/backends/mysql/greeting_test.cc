// Reads the offer of TLS from whole and partial greetings.
#include "backends/mysql/greeting.h"

#include <gtest/gtest.h>

#include <string>

namespace keelson::mysql {
namespace {

using std::string_literals::operator""s;

std::string greeting_with_flags(const std::string& flags) {
  return "\x4a\0\0\0\x0a"s + "8.4.2\0"s + "\x09\0\0\0"s + "a-nonce.\0"s + flags;
}

TEST(Greeting, TheFlagSaysWhetherTlsIsOffered) {
  EXPECT_EQ(greeting_offers_tls(greeting_with_flags("\xff\xff")), true);
  EXPECT_EQ(greeting_offers_tls(greeting_with_flags("\xff\xf7")), false);
}

TEST(Greeting, APartOfOneSaysNothing) {
  const std::string whole = greeting_with_flags("\xff\xf7");
  for (size_t size = 0; size < whole.size(); ++size)
    EXPECT_EQ(greeting_offers_tls(whole.substr(0, size)), std::nullopt) << size;
}

TEST(Greeting, AnErrorSaysNothing) {
  EXPECT_EQ(greeting_offers_tls("\x17\0\0\0\xff\x10\x04Too many connections"s), std::nullopt);
}

}  // namespace
}  // namespace keelson::mysql
