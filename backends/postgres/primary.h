// Connects to the servers that the operator names, one at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/base/mutex.h"
#include "backends/postgres/connection.h"
#include "backends/postgres/conninfo.h"

namespace keelson::postgres {

inline constexpr char kInRecovery[] = "it is in recovery and cannot be written to";

// What a new connection is asked first.
struct ServerFacts {
  bool recovering = false;      // a standby
  bool read_only = false;       // new transactions are, as on a nearly full disk
  bool pooled = false;          // the server's process is another than the one named at the start
  bool suitable = true;         // see kSuitable
  int64_t started_at = 0;       // microseconds; tells servers apart
  std::string unknown_sibling;  // as in sql::ServerRole
};

using Standbys = std::vector<std::unique_ptr<Connection>>;  // as in sql::Contact

// Thread-safe.
//
// Every server is asked itself. libpq's target_session_attrs goes by what a server says at the
// start, and PgBouncer repeats for ever what it heard from the first one that it came to.
// libpq also gives up a host name after its first address, so each of those is asked as well. The
// name then stands for the first server that accepts writes, or else for a read-only primary. The
// address that last accepted writes is asked first, because each silent one costs a timeout.
class Primary {
 public:
  explicit Primary(const std::string& url);
  // To the server of use(), and before that to the first primary, which may be read-only.
  // kConnectionLost: no server answers. kRejected: those that do are standbys, or the URL is
  // malformed.
  absl::Status connect(const std::shared_ptr<sql::Sockets>& sockets,
                       std::unique_ptr<Connection>& out, ServerFacts& facts) const;

  // As in sql::Database.
  std::vector<std::string> names() const;
  absl::Status contact(const std::string& name, const std::shared_ptr<sql::Sockets>& sockets,
                       std::unique_ptr<Connection>& out, ServerFacts& facts,
                       Standbys& standbys) const;
  void use(const std::string& name) { chosen_ = &server_named(name); }

 private:
  const ServerInfo& server_named(const std::string& name) const;

  const std::string url_;
  const absl::StatusOr<std::string> conninfo_;
  std::vector<ServerInfo> servers_;  // constant; the only one has no name
  std::atomic<const ServerInfo*> chosen_{nullptr};
  mutable base::Mutex mutex_;
  mutable std::string last_writable_ ABSL_GUARDED_BY(mutex_);  // a numeric address, or ""
};

}  // namespace keelson::postgres
