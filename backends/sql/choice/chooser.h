// Applies the rule (rule.h) to what the servers answer.
#pragma once

#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "api/base/log.h"
#include "backends/sql/choice/prober.h"
#include "backends/sql/choice/rule.h"

namespace keelson::sql {

// One thread at a time. The methods block while they connect.
class ServerChooser {
 public:
  // `database` must outlive it.
  ServerChooser(Database& database, const ProbeParts& parts, base::Duration grace = kGracePeriod)
      : database_(database), clock_(parts.clock), grace_(grace), prober_(database, parts) {}
  // Breaks all connections of the database, so that no probe of a silent server lasts.
  ~ServerChooser() { database_.interrupt(); }

  // For a running instance that has read up to `position`. `in_use` describes the server of its
  // connection, if that still works.
  Choice choose(Memory& memory, const Position& position, const std::optional<Observation>& in_use);
  // For a start, which waits out the grace period. Makes the database use the chosen server.
  // FailedPrecondition if the rule refuses, or kConnectionLost if no server answers.
  absl::StatusOr<Choice> choose_at_start(Memory& memory, const Position& position,
                                         base::Logger& logger);
  // What the last choice was based on.
  const std::vector<Observation>& observations() const { return situation_.servers; }

 private:
  Choice decide(Memory& memory, const Position& position, const std::optional<Observation>& in_use);

  Database& database_;
  const base::Clock& clock_;
  const base::Duration grace_;
  Prober prober_;
  Situation situation_;
};

// For subcommands: connects to the server that an instance without a memory would start on.
// A URL's only server is used even if it is a read-only copy: the operator has named it.
absl::StatusOr<std::unique_ptr<Session>> connect_to_store(Database& database,
                                                          const ProbeParts& parts,
                                                          base::Logger& logger);

}  // namespace keelson::sql
