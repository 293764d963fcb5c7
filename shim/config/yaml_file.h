// The configuration file (--config-file): YAML, of which JSON is a part.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "shim/config/config.h"

namespace keelson::config {

// Sets every value that the text names. A value may have the form that etcd's file requires, in
// which a duration is a number of nanoseconds, or any form that its flag takes. As in etcd, keys
// match without regard to case, and unknown keys, repeated keys and further documents are ignored;
// `notes` gets a warning for each, but one that protects data (protections.h) is an error. Only the
// keys of `table`, a prefix of flag_table(), are read. Errors are InvalidArgument and name the
// line. Any bytes are safe. Pure.
absl::Status read_yaml(const std::string& text, Values& values, std::vector<Note>& notes,
                       std::span<const FlagSpec> table = flag_table());

}  // namespace keelson::config
