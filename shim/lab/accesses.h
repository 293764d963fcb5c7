// What the messages of the KV and Watch services do to which keys, in the terms of the rules. Pure.
// A malformed message does nothing, and is left to its service.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/ids.h"
#include "shim/lab/rule.h"

namespace keelson::lab {

std::vector<Access> range_accesses(std::string_view request);
std::vector<Access> put_accesses(std::string_view request);
std::vector<Access> delete_accesses(std::string_view request);
// The writes of both branches, or the reads if there are none. A put is a create if a comparison
// requires that its key does not exist.
std::vector<Access> txn_accesses(std::string_view request);

// The revision that a request has committed; nothing if it has changed no key.
std::optional<Revision> put_commit(const std::string& response);
std::optional<Revision> delete_commit(const std::string& response);
std::optional<Revision> txn_commit(const std::string& response);

struct WatchEvents {
  std::vector<Access> accesses;
  bool is_fragment = false;  // the next response continues this one
};
WatchEvents watch_events(const std::string& response);

}  // namespace keelson::lab
