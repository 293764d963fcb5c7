// The command that a server prints when its store lacks writes that its backups have. Thread-safe.
#pragma once

#include <span>
#include <string>

#include "api/model/cluster.h"
#include "shim/main/startup.h"

namespace keelson::main {

// For a POSIX shell. It restores the newest point of `timeline` into a new store beside this one,
// and overwrites nothing. It contains no password. `members` includes this one, which is `self`.
std::string restore_command(const Startup& startup, std::span<const model::Member> members,
                            MemberId self, const std::string& timeline);

}  // namespace keelson::main
