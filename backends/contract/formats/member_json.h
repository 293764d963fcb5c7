// The JSON rows of members and cluster, as Go's encoding/json writes them. Pure.
//
// The parsers return false for malformed JSON, an unknown field or a field of the wrong type, and
// do not throw. As in Go, each byte of invalid UTF-8 becomes U+FFFD.
#pragma once

#include <string>
#include <string_view>

#include "api/model/cluster.h"
#include "api/model/requests.h"

namespace keelson::backends {

// {"id":1,"peerURLs":["http://a:2380"],"isLearner":true,"name":"a","clientURLs":["http://a:2379"]};
// the last three are left out when false or empty.
std::string member_to_json(const model::Member& member);
bool member_from_json(std::string_view json, model::Member& out);
// Likewise, as the context of a Raft configuration change.
std::string change_to_json(const model::MembershipChange& change);

// {"target-version":"3.6.0","enabled":true}
std::string downgrade_to_json(bool enabled, std::string_view target);
bool downgrade_from_json(std::string_view json, bool& enabled, std::string& target);

}  // namespace keelson::backends
