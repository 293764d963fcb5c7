// Sizes with decimal and binary units.
#include "api/base/size_text.h"

#include <gtest/gtest.h>

#include <utility>

namespace keelson::base {
namespace {

TEST(SizeText, Parses) {
  const std::pair<const char*, uint64_t> cases[] = {{"0", 0},
                                                    {"7B", 7},
                                                    {"2k", 2000},
                                                    {"2kB", 2000},
                                                    {"2KiB", 2048},
                                                    {"8GB", 8'000'000'000},
                                                    {"8gb", 8'000'000'000},
                                                    {"8G", 8'000'000'000},
                                                    {"8 GB", 8'000'000'000},
                                                    {"512MiB", 536'870'912},
                                                    {"512Mi", 536'870'912},
                                                    {"1.5MiB", 1'572'864},
                                                    {"0.1Ki", 102},
                                                    {"4.35GB", 4'350'000'000},
                                                    {"010MB", 10'000'000},
                                                    {"1TiB", uint64_t{1} << 40},
                                                    {"16383Pi", uint64_t{16383} << 50},
                                                    {"18446744073709551615", UINT64_MAX}};
  for (const auto& [text, bytes] : cases) EXPECT_EQ(parse_size(text), bytes) << text;
}

TEST(SizeText, Refuses) {
  for (const char* text :
       {"", "GB", ".GB", "-1GB", "1.5", "1,5GB", "1.2.3GB", "512m", "8g", "8GBs", "8iB", "8 ",
        " 8GB", "1GB2MB", "16384Pi", "18446744073709551616", "50%"}) {
    EXPECT_EQ(parse_size(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace keelson::base
