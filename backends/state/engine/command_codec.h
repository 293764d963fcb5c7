// The command inside a log entry: etcd's etcdserverpb.InternalRaftRequest, canonically encoded; in
// leaderless logs one of our extensions may take the place of etcd's commands in it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "api/model/requests.h"

namespace keelson::engine {

// Appends the encoding of `command` with RequestHeader{ID: request_id, and the user} to `out`.
// REQUIRES: the body is neither monostate nor MembershipChange (those are other entry kinds).
void encode_command(const model::Command& command, uint64_t request_id, std::string& out);

// False when the bytes are no command that this version knows (a poison entry for etcd too).
// The result shares the `owner` of the bytes or, without one, has a copy of what it needs. Without
// a body it changes nothing: etcd's members ask questions through their log, and those before 3.5
// name themselves there in another form.
bool decode_command(std::string_view bytes, model::Command& out,
                    const std::shared_ptr<const void>& owner = nullptr);
// What such bytes are, for the operator.
inline constexpr char kUnknownCommand[] = "a command that this version of keelson does not support";

}  // namespace keelson::engine
