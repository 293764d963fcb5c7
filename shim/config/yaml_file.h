// The configuration file (--config-file): YAML, of which JSON is a part.
#pragma once

#include <string>
#include <vector>

#include "shim/config/values.h"

namespace keelson::config {

// Sets every value that the text names. Keys match without regard to case and unknown ones are
// ignored, as etcd does, and given back as dotted paths; durations are integers of nanoseconds,
// address lists are strings with commas. Returns "" or an error in etcd's words. Any bytes are
// safe. Pure. Only the keys of `table`, a prefix of flag_table(), are read.
std::string read_yaml(const std::string& text, Values& values, std::vector<std::string>& unknown,
                      std::span<const FlagSpec> table = flag_table());

}  // namespace keelson::config
