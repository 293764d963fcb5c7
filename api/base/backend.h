// The backends and their properties. Test a property where one fits, and otherwise switch over the
// enum without a default, so that the compiler names every place that a new backend must touch.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace keelson::base {

enum class Backend : uint8_t { kNative, kPostgres, kSqlite, kMemory };

struct BackendTraits {
  const char* name;  // the value of --backend
  bool raft;         // its members have peers, and replicate by Raft
  bool sql;          // it takes --backend-url
  bool remote;       // several instances can share its database server
  bool durable;

  // Whether it writes local files, by default in the data directory.
  constexpr bool has_files() const { return durable && !remote; }
};

// In the order of the enum.
inline constexpr std::array<BackendTraits, 4> kBackends = {{
    {.name = "native", .raft = true, .sql = false, .remote = false, .durable = true},
    {.name = "postgres", .raft = false, .sql = true, .remote = true, .durable = true},
    {.name = "sqlite", .raft = false, .sql = true, .remote = false, .durable = true},
    {.name = "memory", .raft = false, .sql = false, .remote = false, .durable = false},
}};

constexpr const BackendTraits& traits(Backend backend) {
  return kBackends.at(static_cast<size_t>(backend));
}

constexpr std::optional<Backend> parse_backend(std::string_view name) {
  for (size_t i = 0; i < kBackends.size(); ++i) {
    if (kBackends[i].name == name) return static_cast<Backend>(i);
  }
  return std::nullopt;
}

}  // namespace keelson::base
