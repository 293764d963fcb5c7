// Looks for other servers that accept writes to this store, over new connections. If instances
// followed two primaries, each group would have its own history.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "api/base/ids.h"
#include "api/base/waiter.h"
#include "backends/sql/log/environment.h"
#include "backends/sql/log/progress.h"
#include "backends/sql/log/proposal_queue.h"
#include "backends/sql/log/repeated.h"

namespace keelson::sql {

// find_newest_primary() is thread-safe; the other methods are the owner's.
class ServerSurvey {
 public:
  ServerSurvey(const Environment& env, const Progress& progress, ProposalQueue& queue);

  void set_cluster(ClusterId cluster) { cluster_ = cluster; }
  // The writable server with the highest epoch, preferably one that instances have used. Nothing if
  // none stands out. Blocks while it connects to each server.
  std::optional<std::string> find_newest_primary() const;

  // From now on it reports a second primary, and moves this instance to one with a higher epoch.
  void start();
  void stop();

 private:
  void survey();

  const Environment& env_;
  const Progress& progress_;
  ProposalQueue& queue_;
  ClusterId cluster_;
  base::Gauge& other_primaries_;
  bool suspected_ = false;  // the last survey found another primary
  Repeated warnings_;
  base::Waiter waiter_;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::sql
