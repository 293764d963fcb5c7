// What other members send: messages, the two kinds of stream, headers. A message that is read is
// the same after it was written again, and a stream gives the same messages however it is cut. The
// first byte says as what the rest is read.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/check.h"
#include "raft/core/message_codec.h"
#include "raft/peer/frames.h"
#include "raft/peer/headers.h"

namespace {

using namespace keelson;

void read_message(std::string_view bytes) {
  core::Message once, twice;
  if (!core::decode(bytes, nullptr, once)) return;
  std::string again;
  core::encode(once, again);
  KEELSON_CHECK(peer::decode_message(again, twice), "what was written is read");
  KEELSON_CHECK(once == twice, "and is the same");
}

// Cut after each `step` bytes; all of them with 0. Up to the first mistake.
std::vector<core::Message> read_stream(peer::StreamKind kind, std::string_view bytes, size_t step) {
  const auto reader = peer::make_reader(kind, MemberId(2), MemberId(1));
  std::vector<core::Message> out;
  while (!bytes.empty()) {
    const size_t size = step == 0 ? bytes.size() : std::min(step, bytes.size());
    if (!reader->read(bytes.substr(0, size), out).empty()) break;
    bytes.remove_prefix(size);
  }
  return out;
}

// A member forwards and replicates what it has received.
void write_stream(peer::StreamKind kind, std::vector<core::Message> messages) {
  if (kind == peer::StreamKind::kAppends)
    std::erase_if(messages, [](const auto& one) { return one.type != core::MessageType::kAppend; });
  const auto writer = peer::make_writer(kind);
  peer::Chunks chunks;
  writer->add_heartbeat(chunks);
  for (const core::Message& message : messages) writer->add(message, chunks);
  std::string bytes;
  for (const base::Payload& chunk : chunks.take()) bytes += chunk.flatten();
  KEELSON_CHECK(std::ranges::equal(read_stream(kind, bytes, 0), messages, {},
                                   &core::Message::entries, &core::Message::entries),
                "a written stream is read with the same entries");
}

void read_streams(peer::StreamKind kind, std::string_view bytes) {
  const std::vector<core::Message> whole = read_stream(kind, bytes, 0);
  const std::vector<core::Message> parts = read_stream(kind, bytes, 3);
  // A length that cannot be right is told before the messages in front of it are read.
  KEELSON_CHECK(whole.size() <= parts.size(), "a stream that is cut gives no less");
  for (size_t i = 0; i < whole.size(); ++i)
    KEELSON_CHECK(whole[i] == parts[i], "and the same messages");
  write_stream(kind, whole);
}

void read_headers(std::string_view text) {
  (void)peer::parse_id(text);
  const peer::Identity sender{MemberId(1), ClusterId(1), peer::split_urls(text)};
  for (const std::string& url : sender.peer_urls) (void)peer::parse_dial_url(url);
  KEELSON_CHECK(peer::compatibility_error(peer::identity_headers(sender), sender.cluster).empty(),
                "members accept each other, whatever their URLs");
  const base::Metadata headers = {{"x-server-version", std::string(text)},
                                  {"x-min-cluster-version", std::string(text)}};
  KEELSON_CHECK(!peer::compatibility_error(headers, ClusterId(1)).empty(),
                "there is no cluster id");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  switch (data[0] % 4) {
    case 0:
      read_message(bytes);
      break;
    case 1:
      read_streams(peer::StreamKind::kMessages, bytes);
      break;
    case 2:
      read_streams(peer::StreamKind::kAppends, bytes);
      break;
    default:
      read_headers(bytes);
      break;
  }
  return 0;
}
