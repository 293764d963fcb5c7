// Whether the store serves requests: leader, quorum, peers and alarms.
#include <algorithm>
#include <chrono>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/base/bytes.h"
#include "api/base/etcd_version.h"
#include "api/base/status.h"
#include "api/base/version.h"
#include "shim/diagnostics/doctor/checks.h"
#include "shim/diagnostics/text.h"

namespace keelson::diagnostics {

namespace {

using enum Severity;

constexpr uint64_t kMaxLagEntries = 1000;
constexpr uint64_t kMaxUnappliedEntries = 5000;  // where etcd starts to reject writes
constexpr base::Duration kMaxClockDifference = std::chrono::seconds(1);
// An election timeout should be at least this many round trips.
constexpr int kRoundTripsPerElection = 10;

std::string member_name(const Facts& facts, MemberId id) {
  const auto member = std::ranges::find(facts.members, id, &model::Member::id);
  std::string hex = base::hex_id(id.value());
  if (member == facts.members.end() || member->name.empty()) return hex;
  return member->name + " (" + hex + ")";
}

void report_no_leader(const Facts& facts, Check& check) {
  if (base::traits(facts.settings.backend).raft) {
    check.add(kCritical, "This member has no leader, so writes and linearizable reads fail.",
              "Restore the quorum: see the findings on peers and disks. During an election, this "
              "passes within seconds.");
  } else {
    check.add(kCritical, "The database is unavailable, read-only or full, so writes fail.",
              "See the findings on the database and the disk, and the server's log. The server "
              "recovers by itself once the database accepts writes.");
  }
}

void check_availability(const Facts& facts, Check check) {
  const model::StoreStatus& status = facts.status;
  if (status.leader == MemberId()) {
    report_no_leader(facts, check);
  } else if (!facts.linearizable_read.ok()) {
    check.add(kCritical,
              "A linearizable read failed: " + base::error_text(facts.linearizable_read) + ".",
              "Check the peers or the database, and the disk's latency.");
  }
  if (status.stuck) {
    check.add(kCritical, "Writes are not being committed or applied.",
              "Check whether the disk or the database hangs.");
  }
  if (status.committed.value() > status.applied.value() + kMaxUnappliedEntries) {
    check.add(kWarning,
              absl::StrCat("This member has yet to apply ",
                           status.committed.value() - status.applied.value(), " entries."),
              "Look for CPU throttling, swapping and very large transactions.");
  }
  if (check.has_findings()) return;
  std::string summary = absl::StrCat("Serving at revision ", status.revision, ".");
  if (base::traits(facts.settings.backend).raft)
    summary += " The leader is " + member_name(facts, status.leader) + ".";
  check.ok(summary);
}

void check_quorum(const Facts& facts, Check check) {
  int voters = facts.status.is_learner ? 0 : 1, reachable = voters;
  std::vector<std::string> blocked;
  if (voters > 0 && (facts.disk_full || facts.disk_stalled))
    blocked.push_back(member_name(facts, facts.self));
  for (const PeerFacts& peer : facts.peers) {
    if (peer.member.is_learner) continue;
    ++voters;
    if (peer.connected) ++reachable;
    if (peer.connected && peer.disk_blocked) blocked.push_back(member_name(facts, peer.member.id));
  }
  const int quorum = voters / 2 + 1, margin = reachable - quorum;
  const std::string state = absl::StrCat("Voting members reachable: ", reachable, " of ", voters,
                                         ". The quorum is ", quorum, ". ");
  const std::string tolerated = "The cluster tolerates " + counted(margin, "failure") + ".";
  if (margin < 0) {
    check.add(kCritical, state + "This member has lost it.",
              "Start the missing members, or repair the network. If they are lost for good, see "
              "\"Recovering from quorum loss\" in recovery.md.");
  } else if (voters > 1 && !blocked.empty()) {
    check.add(margin < std::ssize(blocked) ? kCritical : kWarning,
              absl::StrCat(state, "The disk of ", absl::StrJoin(blocked, " and of "),
                           " is full or has stalled, which leaves ",
                           reachable - std::ssize(blocked), " to accept writes."),
              "Run doctor there, and repair the disk before you stop or remove any other member.");
  } else if (reachable < voters) {
    check.add(kWarning, state + (margin == 0 ? "One more failure stops the cluster." : tolerated),
              "Bring back or replace the missing members before you restart any other.");
  } else if (voters == 1) {
    check.add(kInfo, "The cluster has one voting member, so it tolerates no failure.",
              "For high availability, run three members.");
  } else if (voters % 2 == 0) {
    check.add(margin == 0 ? kWarning : kInfo, state + tolerated,
              "Add or remove a voting member: an even number tolerates no more failures than the "
              "odd number below it.");
  } else {
    check.ok(state + tolerated);
  }
}

void check_instances(const Facts& facts, Check check) {
  if (facts.members.size() > 1) {
    check.ok(absl::StrCat(facts.members.size(), " instances share the database."));
  } else {
    check.add(kInfo, "No other instance is known to share the database.",
              "For high availability, run at least two.");
  }
}

void check_probe(const Facts& facts, const std::string& name, const PeerProbe& probe,
                 Check& check) {
  if (probe.round_trip * kRoundTripsPerElection > facts.settings.election_timeout) {
    check.add(kWarning,
              "The round trip to " + name + " takes " + format_duration(probe.round_trip) +
                  ", over a tenth of the election timeout.",
              "Check the network and the peer's load, or raise --heartbeat-interval and "
              "--election-timeout on all members.");
  }
  // The peer read its clock at some point of the round trip.
  const base::Duration ahead = probe.clock_ahead.value_or(base::Duration(0));
  if (std::chrono::abs(ahead) > kMaxClockDifference + probe.round_trip / 2) {
    check.add(kWarning,
              "The clock of " + name + " is " + format_duration(std::chrono::abs(ahead)) +
                  (ahead.count() > 0 ? " ahead of" : " behind") + " this member's.",
              "Check NTP on both machines. Certificates, tokens and restore times depend on it.");
  }
  const auto version = base::parse_version(probe.etcd_version);
  if (version && version != base::parse_version(base::kEtcdVersion)) {
    check.add(kInfo,
              name + " reports etcd version " + probe.etcd_version + ", this member " +
                  std::string(base::kEtcdVersion) + ".",
              "Finish the upgrade or migration, so that all members run the same release.");
  }
}

void check_peer(const Facts& facts, const PeerFacts& peer, Check check) {
  const std::string name = member_name(facts, peer.member.id);
  const std::string urls = absl::StrJoin(peer.member.peer_urls, ",");
  const std::string error = base::error_text(peer.probe.status());
  if (!peer.connected && !peer.probe.ok()) {
    return check.add(kWarning, name + " is unreachable at " + urls + ": " + error + ".",
                     "Start it, or check the network and the peer certificates. If it is lost, "
                     "see \"Replacing a failed member\" in cluster.md.");
  }
  if (!peer.connected) {
    check.add(kWarning, name + " responds at " + urls + ", but sends no Raft messages.",
              "Read its log. It may be starting, or belong to another cluster.");
  }
  if (peer.probe.ok()) {
    check_probe(facts, name, *peer.probe, check);
  } else {
    check.add(kWarning, name + " is connected, but a new connection fails: " + error + ".",
              "Check its process, the network and the peer certificates before the next restart.");
  }
  if (peer.lag > kMaxLagEntries) {
    check.add(kWarning, absl::StrCat(name, " is ", *peer.lag, " entries behind the leader."),
              "Unless it has just started, check its disk and the network's bandwidth.");
  }
  if (peer.member.is_learner) {
    check.add(kInfo, name + " is a learner and does not count towards the quorum.",
              "Unless it is a standby, run `etcdctl member promote` once it has caught up.");
  }
  if (check.has_findings()) return;
  std::string summary = name + ": round trip " + format_duration(peer.probe->round_trip);
  if (peer.lag) absl::StrAppend(&summary, ", lag ", *peer.lag);
  if (const auto ahead = peer.probe->clock_ahead)
    summary += ", clock difference " + format_duration(std::chrono::abs(*ahead));
  if (!peer.probe->etcd_version.empty()) summary += ", etcd version " + peer.probe->etcd_version;
  check.ok(summary + ".");
}

void check_hashes(const Facts& facts, Check check) {
  const std::string advice =
      "Clients get different answers. Stop them, and see \"Members with different data\" in "
      "recovery.md.";
  for (const auto& [member, verdict] : facts.comparisons) {
    const std::string name = member_name(facts, member.id);
    if (verdict.agreement == cluster::Agreement::kDifferent) {
      check.add(kCritical, name + " has different data: " + verdict.evidence + ".", advice);
    } else if (verdict.agreement == cluster::Agreement::kUnknown) {
      check.add(kInfo, "The data could not be compared with that of " + name + ".",
                "Run the command again: a compaction or an election may have come in between.");
    }
  }
  if (!facts.comparisons.empty()) {
    if (check.has_findings()) return;
    return check.ok("The hash matches that of " + counted(std::ssize(facts.comparisons), "peer") +
                    ".");
  }
  if (facts.differing_peers > 0) {
    check.add(kCritical,
              "This member's data differs from that of " + counted(facts.differing_peers, "peer") +
                  ". `keelson doctor --cluster` shows which.",
              advice);
  }
}

void check_alarms(const Facts& facts, Check check) {
  for (const model::AlarmMember& alarm : facts.status.alarms) {
    const std::string member = member_name(facts, alarm.member);
    if (alarm.type == model::AlarmType::kNoSpace) {
      check.add(kCritical, "NOSPACE is raised for " + member + ", so puts are rejected.",
                "Find what fills the store with `keelson inspect`, delete it and compact, or raise "
                "the limit. If nothing is full, run `etcdctl alarm disarm`. See \"The NOSPACE "
                "alarm\" in sizing.md.");
    } else if (alarm.type == model::AlarmType::kCorrupt) {
      check.add(
          kCritical, "CORRUPT is raised for " + member + ", so requests are rejected.",
          "Replace that member, but do not restart the only one. See \"Corruption checks\" in "
          "sizing.md, or recovery.md if it logs `failed to read a stored value`.");
    }
  }
  if (!check.has_findings()) check.ok("No alarm is raised.");
}

}  // namespace

void check_cluster(const Facts& facts, std::vector<Finding>& out) {
  check_availability(facts, {out, "availability"});
  if (base::traits(facts.settings.backend).raft) check_quorum(facts, {out, "quorum"});
  if (base::traits(facts.settings.backend).remote) check_instances(facts, {out, "instances"});
  for (const PeerFacts& peer : facts.peers) check_peer(facts, peer, {out, "peers"});
  check_hashes(facts, {out, "hashes"});
  check_alarms(facts, {out, "alarms"});
}

}  // namespace keelson::diagnostics
