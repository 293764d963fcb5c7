// Shows a built-in object of Kubernetes from its Protobuf form. Pure, and safe for arbitrary input.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "api/kubernetes/envelope.h"

namespace keelson::console {

// The object as YAML, with the names and values of its JSON form. Fields that kube_schema.h does
// not know have their number as the name. Is cut one byte after `max_bytes`. Empty if it is
// malformed.
std::optional<std::string> format_kube_object(const kubernetes::Envelope& envelope,
                                              size_t max_bytes);

}  // namespace keelson::console
