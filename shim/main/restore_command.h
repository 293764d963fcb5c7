// The commands that a server suggests for reading its backups. Thread-safe.
#pragma once

#include <span>
#include <string>

#include "api/model/cluster.h"
#include "shim/main/startup.h"

namespace keelson::main {

// For a store that lacks writes which its backups have, and a POSIX shell. It restores the newest
// point of `timeline` into a new store beside this one, and overwrites nothing. It contains no
// password. `members` includes this one, which is `self`.
std::string restore_command(const Startup& startup, std::span<const model::Member> members,
                            MemberId self, const std::string& timeline);

// The flags with which `keelson undo` reaches this server and its backups, without credentials.
// Each begins with a space.
std::string undo_flags(const Startup& startup);

}  // namespace keelson::main
