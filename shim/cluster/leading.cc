#include "shim/cluster/leading.h"

#include <utility>

namespace keelson::cluster {

bool leads(model::Store& store, const model::Cluster& cluster) {
  return store.status().leader == cluster.local_id();
}

model::Error propose(model::Store& store, base::Waiter& waiter, base::Duration patience,
                     model::Command command) {
  const auto reply = waiter.get<model::Reply>(
      patience, [&](auto done) { store.propose(std::move(command), std::move(done)); });
  return reply ? reply->error : model::Error::kTimeout;
}

}  // namespace keelson::cluster
