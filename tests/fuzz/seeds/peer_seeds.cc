// Messages between members, one by one and as streams.
#include <string>
#include <vector>

#include "raft/core/message_codec.h"
#include "raft/peer/frames.h"
#include "tests/fuzz/seeds/seeds.h"

namespace keelson::fuzz {
namespace {

using Type = core::MessageType;

// One of each type, with all that it may have.
std::vector<core::Message> messages() {
  std::vector<core::Message> out;
  for (const Type type :
       {Type::kPropose, Type::kAppend, Type::kAppendResponse, Type::kVote, Type::kSnapshot,
        Type::kHeartbeat, Type::kReadIndex, Type::kReadIndexResponse}) {
    core::Message& one = out.emplace_back();
    one.type = type;
    one.to = MemberId(2);
    one.from = MemberId(1);
    one.term = one.log_term = Term(3);
    one.index = Index(300);
    one.commit = Index(200);
    one.reject = type == Type::kAppendResponse;
    one.context = "12345678";
    one.entries.push_back({Term(3), Index(301), core::EntryType::kNormal, "data"});
    one.entries.push_back({Term(3), Index(302), core::EntryType::kConfChange, "{}"});
    if (type == Type::kSnapshot)
      one.snapshot = {Index(300), Term(3), {{1, 2}, {3}, {}, {}, true}, "{}"};
  }
  return out;
}

// Two appends that follow each other, the second one in the short form.
std::string append_stream() {
  const auto writer = peer::make_writer(peer::StreamKind::kAppends);
  peer::Chunks pieces;
  core::Message append = messages()[1];
  writer->add(append, pieces);
  append.index = Index(302);
  writer->add(append, pieces);
  writer->add_heartbeat(pieces);
  std::string out;
  for (const base::Payload& piece : pieces.take()) out += piece.flatten();
  return out;
}

}  // namespace

void peer_seeds(const Sink& sink) {
  std::string stream(1, '\1');
  for (const core::Message& message : messages()) {
    std::string one(1, '\0');
    core::encode(message, one);
    sink("fuzz_peer", one);
    peer::add_framed(message, stream);
  }
  sink("fuzz_peer", stream);
  sink("fuzz_peer", '\2' + append_stream());
  for (const char* text :
       {"http://10.0.0.1:2380,https://[::1]:2380", "8e9e05c52164694d", "3.7.4", "unixs://a:1"})
    sink("fuzz_peer", '\3' + std::string(text));
}

}  // namespace keelson::fuzz
