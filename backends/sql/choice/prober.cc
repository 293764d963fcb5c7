#include "backends/sql/choice/prober.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "api/base/status.h"
#include "backends/sql/tables/schema.h"

namespace keelson::sql {

namespace {

constexpr base::Duration kPatience = std::chrono::seconds(1);
constexpr base::Duration kPatienceWhileSilent = std::chrono::milliseconds(200);
constexpr base::Duration kPatienceAtStart = std::chrono::seconds(10);
// A new connection may succeed where an earlier one hangs, but an overloaded server needs no more.
constexpr int kMaxProbesPerAddress = 3;

// An instance that has just taken the server over may not have written a heartbeat yet.
absl::StatusOr<int64_t> read_last_heartbeat(Session& session, const Takeover& takeover) {
  KEELSON_ASSIGN_OR_RETURN(const int64_t last,
                           session.query_integer("SELECT max(heartbeat) FROM {s}instances"));
  KEELSON_ASSIGN_OR_RETURN(const int64_t now, session.query_integer("SELECT {now}"));
  const int64_t latest = std::max(last, takeover.time);
  return std::abs(now - latest) < kLiveMilliseconds ? latest : 0;
}

absl::Status read_copy(Session& session, base::Digests& digests, const Position& position,
                       Observation& out) {
  KEELSON_ASSIGN_OR_RETURN(const int64_t version, read_schema_version(session));
  if (version == 0) return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(const StoreLabel label, read_store_label(session));
  out.cluster = label.cluster;
  out.takeover = label.record.takeover();
  if (out.server.role == Role::kReplica) {
    out.identity.process = label.process;
    return absl::OkStatus();
  }
  KEELSON_ASSIGN_OR_RETURN(out.identity, session.identify());
  out.self_named = label.record.names(out.identity);
  out.restarted = label.record.is_restarted(out.identity);
  KEELSON_ASSIGN_OR_RETURN(const Head head, read_head(session, position));
  if (head.process != out.identity.process) return other_server_error();
  out.head = head.at;
  KEELSON_ASSIGN_OR_RETURN(out.history, compare_history(session, digests, position, head));
  // A failover waits for each round trip, so only an instance without a position makes these.
  if (position.seq == 0) {
    KEELSON_ASSIGN_OR_RETURN(out.heartbeat, read_last_heartbeat(session, out.takeover));
  }
  return absl::OkStatus();
}

Observation unreachable(const std::string& address, const std::string& error) {
  Observation out;
  out.address = address;
  out.error = address.empty() ? error : "the database server " + address + ": " + error;
  return out;
}

// The primary looks like a standby while Patroni starts it, so its takeover has to be read.
absl::Status read_sibling(Session& standby, Observation& out) {
  KEELSON_ASSIGN_OR_RETURN(const int64_t version, read_schema_version(standby));
  if (version == 0) return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(const StoreLabel label, read_store_label(standby));
  if (label.cluster == out.cluster && label.record.takeover().supersedes(out.takeover))
    out.server.unknown_sibling = "a standby under its host name has a later takeover";
  return absl::OkStatus();
}

absl::StatusOr<Observation> probe_address(const Database& database, const std::string& address,
                                          base::Digests& digests, const Position& position) {
  KEELSON_ASSIGN_OR_RETURN(Contact contact, database.contact(address));
  Observation out;
  out.address = address;
  out.server = std::move(contact.server);
  if (contact.session != nullptr)
    KEELSON_RETURN_IF_ERROR(read_copy(*contact.session, digests, position, out));
  for (const std::unique_ptr<Session>& standby : contact.standbys)
    KEELSON_RETURN_IF_ERROR(read_sibling(*standby, out));
  return out;
}

}  // namespace

Prober::Prober(const Database& database, const ProbeParts& parts)
    : database_(database), parts_(parts) {
  std::vector<std::string> names = database.servers();
  if (names.empty()) names.emplace_back();
  for (std::string& name : names) addresses_.emplace_back().name = std::move(name);
}

Prober::Probe* Prober::start(size_t index, const Position& position) {
  Address& address = addresses_[index];
  if (address.running == kMaxProbesPerAddress) return nullptr;
  const base::MonotonicTime started = parts_.clock.now();
  Probe& probe = probes_.emplace_back();
  probe.deadline = started + (address.running++ > 0 ? kPatienceWhileSilent : kPatience) +
                   2 * address.last_duration;
  probe.thread = parts_.threads.start("sql-probe", [=, this, &probe, name = address.name] {
    absl::StatusOr<Observation> seen = probe_address(database_, name, parts_.digests, position);
    const base::Lock lock(mutex_);
    Address& probed = addresses_[index];
    --probed.running;
    probed.last_error = base::error_text(seen.status());
    if (seen.ok()) probed.last_duration = parts_.clock.now() - started;
    probe.result = seen.ok() ? *std::move(seen) : unreachable(name, probed.last_error);
    finished_.notify_one();
  });
  return &probe;
}

std::vector<Observation> Prober::observe(const Position& position, bool patient) {
  base::Lock lock(mutex_);
  std::erase_if(probes_, [](const Probe& each) { return each.result.has_value(); });
  std::vector<const Probe*> started;
  started.reserve(addresses_.size());
  for (size_t i = 0; i < addresses_.size(); ++i) started.push_back(start(i, position));
  const base::MonotonicTime patient_until = parts_.clock.now() + kPatienceAtStart;
  const auto has_answered = [](const Probe* probe) {
    return probe != nullptr && probe->result && probe->result->error.empty();
  };
  for (const Probe* probe : started) {
    if (probe == nullptr) continue;
    const auto finished = [&] { return probe->result.has_value(); };
    lock.wait_for(finished_, (patient ? patient_until : probe->deadline) - parts_.clock.now(),
                  finished);
    while (patient && !finished() && std::ranges::none_of(started, has_answered))
      lock.wait(finished_);
  }
  std::vector<Observation> out;
  out.reserve(addresses_.size());
  for (size_t i = 0; i < addresses_.size(); ++i) {
    const Address& address = addresses_[i];
    const Observation silent =
        unreachable(address.name, address.last_error.empty() ? "no response" : address.last_error);
    out.push_back(started[i] == nullptr ? silent : started[i]->result.value_or(silent));
  }
  return out;
}

}  // namespace keelson::sql
