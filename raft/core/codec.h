// Encodes and decodes the types of types.h as raftpb, byte for byte as etcd 3.7 writes them. The
// decoders also accept etcd 3.6's encoding, which includes every scalar. Pure, thread-safe.
//
// raftpb is proto2, and etcd 3.7 writes only the fields that were set: a normal entry has no Type,
// an empty entry has no Data, a HardState always has all three fields, and a ConfState created by
// Raft always has auto_leave.
#pragma once

#include <string>
#include <string_view>

#include "raft/core/types.h"

namespace keelson::core {

// An encoded entry is a head of at most this many bytes, followed by entry.data.
inline constexpr size_t kMaxEntryHead = 2 + 11 + 11 + 11;
// Writes the head at `out` and returns its end. REQUIRES: `out` has space for kMaxEntryHead bytes.
char* encode_entry_head(const Entry& entry, char* out);

void encode(const Entry& entry, std::string& out);
void encode(const HardState& state, std::string& out);
void encode(const ConfState& state, std::string& out);
void encode(const ConfChange& change, std::string& out);

// Return false if the input is malformed or a number is out of range. Views point into `bytes`.
bool decode(std::string_view bytes, Entry& out);
bool decode(std::string_view bytes, HardState& out);
bool decode(std::string_view bytes, ConfState& out);
bool decode(std::string_view bytes, ConfChange& out);

}  // namespace keelson::core
