// Sizes as text, in flags and configuration files: "8GB", "512MiB", "512Mi". Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace keelson::base {

// The bytes that a decimal number with an optional unit stands for, rounded down. kB, MB, GB, TB
// and PB are powers of 1000; KiB to PiB, and Ki to Pi, are powers of 1024; their case does not
// matter. k, K, M, G, T and P are powers of 1000, as in Kubernetes. Nothing if the text is
// malformed, exceeds 64 bits, or has a unit such as "m" or "g", on which tools disagree.
std::optional<uint64_t> parse_size(std::string_view text);

std::string format_bytes(int64_t bytes);  // "512 B", "1.5 MiB"

}  // namespace keelson::base
