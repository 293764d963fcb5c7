// Encodes and decodes raftpb.Message, byte for byte as etcd 3.7 writes it. The decoder also accepts
// etcd 3.6's encoding, which includes every scalar. Pure, thread-safe.
//
// raftpb is proto2, and etcd 3.7 writes every field that was set, even to zero. Which fields are
// set depends on the message type.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "raft/core/message.h"

namespace keelson::core {

// A message with more entries is malformed. etcd sends up to 1 MiB of entries, or a single larger
// one. The limit bounds memory: an empty entry is far larger in memory than on the wire.
inline constexpr size_t kMaxEntries = size_t{1} << 19;

// Append to `out`. Entries of proposals and reads are recognized by having no term and no index.
// With `gaps`, the data of each entry is left out, and its offset in `out` is appended there.
void encode(const Message& message, std::string& out, std::vector<size_t>* gaps = nullptr);
void encode(const Snapshot& snapshot, std::string& out);

// Returns false if the input is malformed. The entries' data points into `bytes`, which `owner`
// keeps alive; each entry shares `owner`. Unknown and local message types decode as kNone.
bool decode(std::string_view bytes, const std::shared_ptr<const void>& owner, Message& out);

}  // namespace keelson::core
