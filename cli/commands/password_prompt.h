// Asks for a password that the command line lacks, as etcdctl does.
#pragma once

#include <string>

#include "cli/commands/client_flags.h"

namespace keelson::cli {

// If `flags.prompt`, reads one line from stdin as the password. On a terminal, prints `prompt` to
// stderr and turns echo off; Ctrl-C returns Cancelled. Call it before any other thread starts.
absl::Status prompt_for_password(ClientFlags& flags, const std::string& prompt = "Password: ");

}  // namespace keelson::cli
