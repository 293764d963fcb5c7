// What changes of the members depend on beside the log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/ids.h"
#include "api/model/cluster.h"
#include "api/model/store.h"

namespace keelson::store {

struct LeaseQuestion {
  LeaseId id = 0;
  bool renew = false;  // else for its time to live
  bool keys = false;   // and for its keys
};

struct MemberOptions {
  // --strict-reconfig-check: refuses changes after which the members that are there could be no
  // quorum.
  bool strict = true;
  // --max-learners. Every member decides by its own when it applies an addition, so all need the
  // same.
  size_t max_learners = 1;
  // Whether a text is a peer URL; if so it comes to the form in which etcd keeps it. Empty: all
  // are, as they stand.
  std::function<bool(std::string& url)> read_url;
  // The id of a member that is added at that second of Unix time with these URLs, which are sorted.
  // Empty: none can be added.
  std::function<MemberId(const std::vector<std::string>& peer_urls, int64_t seconds)> make_id;
  // Asks the leader to promote a learner, for only the leader knows how far that is. kNotLeader: it
  // leads no more. Empty: whoever asks another member than the leader is told so.
  std::function<void(const model::Member& leader, const model::MembershipChange&,
                     base::Done<model::Error>)>
      promote_there;
  // Gives the version that a new cluster gets by what its members run, before the log has stopped
  // at the latest; asked by the first leader. Empty: this process's.
  std::function<void(base::Done<std::string>)> first_version;
  // Asks the leader about a lease, for only the leader knows of renewals. kNotPrimaryLessor: it
  // leads no more. Empty: this process answers as well as it can.
  std::function<void(const model::Member& leader, const LeaseQuestion&,
                     base::Done<model::LeaseReply>)>
      ask_lease;
  // How often the leader replicates the remaining TTLs of long leases. 0: never. Ignored on a
  // leaderless log.
  base::Duration lease_checkpoint_interval{0};
};

}  // namespace keelson::store
