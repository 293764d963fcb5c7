// Decides when the key of a cancelled or failed contender is removed.
//
// A client that retries with the same lease uses the same key, so the cleanup of its first call
// could delete a lock that its second call has won. Calls on this member therefore share a claim:
// the last one to leave removes the key unless it has won, and a new call waits for that removal.
//
// A caller that has lost its permission cannot remove its key, which would then win with nobody to
// use it. The server removes it instead, but only if no call on another member has joined with it.
// Each join is a put, so the key's version tells.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "api/base/ids.h"
#include "api/base/log.h"
#include "shim/concurrency/local_client.h"
#include "shim/concurrency/worker.h"

namespace keelson::concurrency {

// Worker thread only. Callbacks may run at once.
class Claims {
 public:
  Claims(base::Executor& worker, base::Logger& logger) : worker_(worker), logger_(logger) {}

  // Runs `entered` once no removal of `key` is in flight. The other methods require that.
  void enter(const std::string& key, Task entered);
  // A call has put the key that has this create revision.
  void count_join(const std::string& key, Revision created);
  // No client holds the key with this create revision yet, so `client` may remove it.
  void set_waiting(const std::string& key, Revision created, std::shared_ptr<LocalClient> client);
  void set_won(const std::string& key, Revision created);
  // Runs `left` after the removal, if one is due.
  void leave(const std::string& key, Task left);

 private:
  struct Claim {
    size_t calls = 0;                           // 0 during the removal
    Revision joined = 0, waiting = 0, won = 0;  // create revisions
    int64_t joins = 0;                          // with the key that `joined` names
    std::shared_ptr<LocalClient> client;
    std::vector<Task> after_removal;
  };

  void remove(const std::string& key, bool as_server, int attempts_left);
  void release(const std::string& key);

  base::Executor& worker_;
  base::Logger& logger_;
  std::map<std::string, Claim> claims_;
};

}  // namespace keelson::concurrency
