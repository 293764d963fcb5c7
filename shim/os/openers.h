// Finds other processes that have a file open, whether or not they lock it.
#pragma once

#include <string>

namespace keelson::os {

// One of them, as in "process 4711 (kine)"; "" if there is none. It sees the processes of this PID
// namespace, and unless it is root only those of its own user. Thread-safe.
std::string find_opener(const std::string& path);

}  // namespace keelson::os
