// Of the servers that the operator names, the one that can be written to. After a failover it may
// be any of them.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/postgres/connection.h"
#include "backends/postgres/conninfo.h"
#include "backends/sql/driver/database.h"

namespace keelson::postgres {

// What a new connection is asked first.
struct ServerFacts {
  bool recovering = false;  // a standby
  bool pooled = false;      // the server's process is another than the one named at the start
  bool suitable = true;     // see kSuitable
};

// Thread-safe.
//
// Every server is asked itself. libpq's target_session_attrs goes by what a server says at the
// start, and PgBouncer repeats for ever what it heard from the first one that it came to. Whether
// transactions may write by default is no criterion: a primary whose disk is nearly full still
// serves reads.
class Primary {
 public:
  explicit Primary(const std::string& url) : url_(url), conninfo_(make_conninfo(url)) {}
  // kConnectionLost: no server answers. kRejected: those that do are standbys, or the URL is
  // malformed.
  absl::Status connect(const std::shared_ptr<sql::Sockets>& sockets,
                       std::unique_ptr<Connection>& out, ServerFacts& facts,
                       const sql::ConnectOptions& options = {});
  // As in sql::Database.
  std::vector<std::string> names() const;
  void prefer(const std::string& name) { learn(known(), name); }

 private:
  absl::Status find(const std::shared_ptr<sql::Sockets>& sockets, std::unique_ptr<Connection>& out,
                    ServerFacts& facts);
  std::vector<ServerInfo> known() const;
  void learn(std::vector<ServerInfo> servers, const std::string& found);

  const std::string url_;
  const absl::StatusOr<std::string> conninfo_;
  mutable std::mutex mutex_;
  // Where there are several, once one was found: that one first, since others may take
  // connect_timeout to fail. Guarded by mutex_.
  std::vector<ServerInfo> servers_;
};

}  // namespace keelson::postgres
