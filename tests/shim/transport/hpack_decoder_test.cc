// The HPACK decoder against nghttp2's: what its encoder writes, and what becomes of it by chance.
#include "shim/transport/http2/hpack_decoder.h"

#include <gtest/gtest.h>
#include <nghttp2/nghttp2.h>

#include <optional>
#include <random>
#include <vector>

#include "tests/support/seed.h"

namespace keelson::transport {
namespace {

using Fields = std::vector<std::pair<std::string, std::string>>;

std::optional<Fields> ours(HpackDecoder& decoder, std::string_view block) {
  Fields out;
  const bool ok = decoder.decode(
      block, [&](std::string_view name, std::string_view value) { out.emplace_back(name, value); });
  return ok ? std::optional(out) : std::nullopt;
}

struct TestPeer {
  TestPeer() {
    nghttp2_hd_deflate_new(&deflater, HpackDecoder::kTableBytes);
    nghttp2_hd_inflate_new(&inflater);
  }
  ~TestPeer() {
    nghttp2_hd_deflate_del(deflater);
    nghttp2_hd_inflate_del(inflater);
  }
  std::string encode(Fields& fields) {
    std::vector<nghttp2_nv> list;
    for (auto& [name, value] : fields)
      list.push_back({reinterpret_cast<uint8_t*>(name.data()),
                      reinterpret_cast<uint8_t*>(value.data()), name.size(), value.size(), 0});
    std::string out(nghttp2_hd_deflate_bound(deflater, list.data(), list.size()), '\0');
    const ssize_t n = nghttp2_hd_deflate_hd(deflater, reinterpret_cast<uint8_t*>(out.data()),
                                            out.size(), list.data(), list.size());
    out.resize(static_cast<size_t>(n));
    return out;
  }
  std::optional<Fields> decode(std::string_view block) {
    Fields out;
    const auto* at = reinterpret_cast<const uint8_t*>(block.data());
    const uint8_t* const end = at + block.size();
    for (int flags = 0; (flags & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
      nghttp2_nv nv;
      flags = 0;
      const ssize_t n =
          nghttp2_hd_inflate_hd2(inflater, &nv, &flags, at, static_cast<size_t>(end - at), 1);
      if (n < 0) return std::nullopt;
      at += n;
      if ((flags & NGHTTP2_HD_INFLATE_EMIT) != 0)
        out.emplace_back(std::string(reinterpret_cast<char*>(nv.name), nv.namelen),
                         std::string(reinterpret_cast<char*>(nv.value), nv.valuelen));
    }
    nghttp2_hd_inflate_end_headers(inflater);
    return out;
  }
  nghttp2_hd_deflater* deflater = nullptr;
  nghttp2_hd_inflater* inflater = nullptr;
};

// Names that repeat, and values from nothing to more than the table holds, of any bytes.
Fields random_fields(std::mt19937_64& random) {
  Fields out;
  for (uint64_t i = random() % 8; i-- > 0;) {
    std::string value(random() % 20 == 0 ? random() % 6000 : random() % 40, '\0');
    const bool text = random() % 2 == 0;
    for (char& c : value) c = static_cast<char>(text ? 'a' + random() % 26 : random());
    const char* const names[] = {":path", "grpc-timeout", "user-agent", "te", "x-1", "x-2"};
    out.emplace_back(names[random() % 6], value);
  }
  return out;
}

TEST(HpackDecoder, ReadsWhatNghttp2Writes) {
  std::mt19937_64 random(tests::run_seed());
  for (int connection = 0; connection < 30; ++connection) {
    TestPeer peer;
    HpackDecoder decoder;
    for (int i = 0; i < 200; ++i) {
      if (random() % 50 == 0)
        nghttp2_hd_deflate_change_table_size(peer.deflater, random() % HpackDecoder::kTableBytes);
      Fields sent = random_fields(random);
      ASSERT_EQ(ours(decoder, peer.encode(sent)), sent) << "block " << i;
    }
  }
}

// Both take or refuse the same blocks, and read the same from what they take.
TEST(HpackDecoder, AgreesWithNghttp2OnDamage) {
  std::mt19937_64 random(tests::run_seed());
  int taken = 0, refused = 0;
  for (int round = 0; round < 20'000; ++round) {
    TestPeer peer;
    HpackDecoder decoder;
    for (int i = 0; i < 3; ++i) {
      Fields sent = random_fields(random);
      std::string block = peer.encode(sent);
      for (uint64_t n = random() % 3; n-- > 0 && !block.empty();)
        block[random() % block.size()] = static_cast<char>(random());
      if (random() % 8 == 0) block.resize(random() % (block.size() + 1));
      if (random() % 16 == 0) block.insert(0, 1, static_cast<char>(0x20 + random() % 32));
      const std::optional<Fields> theirs = peer.decode(block);
      ASSERT_EQ(ours(decoder, block), theirs) << ::testing::PrintToString(block);
      ++(theirs ? taken : refused);
      if (!theirs) break;
    }
  }
  EXPECT_GT(taken, 1000);
  EXPECT_GT(refused, 1000);
}

TEST(HpackDecoder, RefusesHostileNumbers) {
  using namespace std::string_literals;
  for (const std::string& block :
       {"\x80"s, "\xff\xff\xff\xff\xff\xff\x7f"s, "\xbe"s, "\x3f\xe2\x1f"s, "\x82\x20"s,
        "\x40\x7f\xff\xff\xff\x7f"s, "\x00\x01"s}) {
    HpackDecoder decoder;
    EXPECT_EQ(ours(decoder, block), std::nullopt) << ::testing::PrintToString(block);
  }
}

}  // namespace
}  // namespace keelson::transport
