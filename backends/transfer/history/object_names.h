// How messages and commands name a Kubernetes object. Pure.
#pragma once

#include <string>
#include <string_view>

#include "api/kubernetes/objects/object_key.h"

namespace keelson::history {

// The object's name for a message, or else the key. Safe on a terminal.
std::string describe_key(std::string_view key, std::string_view root);

// " -n NAME" for a shell; "" without a namespace.
std::string namespace_flag(std::string_view name_space);

// What follows `keelson undo` or `kubectl delete` to name the object, for a shell.
std::string object_arguments(const kubernetes::ObjectKey& object);

}  // namespace keelson::history
