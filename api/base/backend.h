// The backends and their properties. Test a property where one fits, and otherwise switch over the
// enum without a default, so that the compiler names every place that a new backend must touch.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace keelson::base {

enum class Backend : uint8_t { kNative, kPostgres, kSqlite, kMemory, kMysql };

struct BackendTraits {
  const char* name;  // the value of --backend
  bool raft;         // its members have peers, and replicate by Raft
  bool sql;          // it takes --backend-url
  bool remote;       // several instances can share its database server
  bool durable;

  // Whether it writes local files, by default in the data directory.
  constexpr bool has_files() const { return durable && !remote; }
};

// The name is null past the last value, which parse_backend() finds by counting from 0.
constexpr BackendTraits traits(Backend backend) {
  switch (backend) {
    case Backend::kNative:
      return {.name = "native", .raft = true, .sql = false, .remote = false, .durable = true};
    case Backend::kPostgres:
      return {.name = "postgres", .raft = false, .sql = true, .remote = true, .durable = true};
    case Backend::kMysql:
      return {.name = "mysql", .raft = false, .sql = true, .remote = true, .durable = true};
    case Backend::kSqlite:
      return {.name = "sqlite", .raft = false, .sql = true, .remote = false, .durable = true};
    case Backend::kMemory:
      return {.name = "memory", .raft = false, .sql = false, .remote = false, .durable = false};
  }
  return {};
}

constexpr std::optional<Backend> parse_backend(std::string_view name) {
  for (uint8_t i = 0; traits(Backend{i}).name != nullptr; ++i) {
    if (traits(Backend{i}).name == name) return Backend{i};
  }
  return std::nullopt;
}

}  // namespace keelson::base
