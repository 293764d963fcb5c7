// The members of a new cluster by a registry that another etcd, or Keelson, keeps for them
// (--discovery-endpoints). etcd's keys, so that its members can be among them:
//
//   /_etcd/registry/TOKEN/_config/size    how many members there will be; somebody has put it there
//   /_etcd/registry/TOKEN/members/ID      "name=url,name=url", put there by each member
//
// The first so many members by the order in which they came are the cluster.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "api/base/clock.h"
#include "api/base/log.h"
#include "api/base/waiter.h"
#include "shim/client/client.h"

namespace keelson::discovery {

struct RegistryOptions {
  std::string token;
  std::vector<model::Dial> endpoints;                // at least one; each is tried
  base::Duration request = std::chrono::seconds(5);  // the longest wait for an answer
  // While nobody comes: a connection that was silent for so long is taken for dead.
  base::Duration silence = std::chrono::seconds(8);
};

struct RegisteredMember {
  std::string key, urls;
  int64_t created = 0;  // at this revision
};

class Registry {
 public:
  // Both outlive it; `waiter` is where it rests before it tries again.
  Registry(RegistryOptions options, base::Waiter& waiter, base::Logger& logger)
      : options_(std::move(options)), waiter_(waiter), logger_(logger) {}

  // Registers the member `id` (hexadecimal) with its URLs as --initial-cluster has them, and blocks
  // until all are there, however long that takes. Returns a value for --initial-cluster. Fails
  // with etcd's message if the cluster is full, or if the size key is missing or invalid.
  absl::StatusOr<std::string> join(const std::string& id, const std::string& urls);

 private:
  struct State {
    size_t size = 0;
    std::vector<RegisteredMember> members;  // as they came
    int64_t revision = 0;                   // of the registry's store
  };

  absl::Status read_state(const std::string& self, State& out);
  absl::Status read_size(State& out);
  absl::Status read_members(State& out);
  void wait_for_more(const State& now);
  // Its calls fail only if the waiter is stopped.
  client::Client persistent_client() const;

  const RegistryOptions options_;
  base::Waiter& waiter_;
  base::Logger& logger_;
};

}  // namespace keelson::discovery
