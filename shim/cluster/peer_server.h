// The server on the peer URLs: it carries Raft traffic and the other requests between members.
//
// It binds its addresses before the log is opened, and responds with "starting" until the log knows
// this member's identity. A single member that cannot bind them runs anyway, but cannot be joined.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "api/base/http_client.h"
#include "api/base/mutex.h"
#include "api/base/runtime.h"
#include "backends/contract/log.h"
#include "backends/contract/roster.h"
#include "backends/state/store/make_store.h"
#include "raft/node/network.h"
#include "raft/peer/cluster_view.h"
#include "raft/peer/peer_network.h"
#include "shim/cluster/hash_calls.h"
#include "shim/cluster/options.h"
#include "shim/cluster/promotion.h"
#include "shim/cluster/versions.h"
#include "shim/transport/server.h"

namespace keelson::cluster {

class PeerServer final : private peer::ClusterView {
 public:
  // Both outlive it.
  PeerServer(const Options& options, const base::Runtime& runtime);
  ~PeerServer() override;

  // REQUIRES: called before the log starts.
  void set_store(store::RunningStore& store, RequireRoot require_root = {}) {
    require_root_ = std::move(require_root);
    store_ = &store.store();
    cluster_ = &store.cluster();
  }
  // As native::Connect. Returns null after one of the two errors below.
  std::unique_ptr<node::Network> connect(const backends::Identity& identity,
                                         node::Inbound& inbound);
  // As native::CheckForce; see force_check.h. REQUIRES: set_store().
  absl::Status check_force(const backends::Identity& identity, const backends::Roster& roster);
  // An error if the peer URLs cannot be served.
  const absl::Status& listen_status() const { return listen_status_; }
  // An error if connect() ran the initial corruption check and it failed.
  const absl::Status& data_status() const { return data_status_; }

  // --- thread-safe; without a network `done` is called at once ---

  // The ID under which a peer last dialled this member before connect(); 0 if none did.
  MemberId dialled_as() const { return MemberId(dialled_as_); }
  // Forward a request to the leader, for store::MemberOptions.
  void promote(const model::Member& leader, const model::MembershipChange& promotion,
               base::Done<model::Error> done);
  void forward_lease(const model::Member& leader, const store::LeaseQuestion& request,
                     base::Done<model::LeaseReply> done);
  // From all other members.
  void fetch_hashes(Revision revision, base::Done<std::vector<MemberHash>> done);
  // From all members, this one included.
  void fetch_versions(base::Done<std::vector<MemberVersion>> done);
  // Returns false without calling `send` while there is no network.
  bool with_client(absl::FunctionRef<void(const peer::Client&)> send);

 private:
  class Link;
  absl::Status listen();
  void serve_page(base::HttpRequest request, std::function<void(base::HttpResponse)> respond);
  std::string members_json() override;
  std::string cluster_version() override { return cluster_->cluster_version(); }
  std::string storage_version() override;
  void downgrade(base::Done<peer::Downgrade> done) override;
  std::vector<model::Member> others() const;
  absl::Status compare_data(const backends::Identity& identity);
  void set_client(const peer::Client* client);

  const Options& options_;
  const base::Runtime& runtime_;
  model::Store* store_ = nullptr;
  model::Cluster* cluster_ = nullptr;
  RequireRoot require_root_;
  const transport::MethodTable methods_;  // none
  base::HttpHandler handler_;
  base::HttpStreamRoutes routes_;
  std::atomic<bool> connected_{false};  // handler_ and routes_ are set
  std::atomic<uint64_t> dialled_as_{0};
  std::unique_ptr<transport::Server> server_;
  absl::Status listen_status_;
  absl::Status data_status_;
  MemberId self_;                     // once connected
  node::Inbound* inbound_ = nullptr;  // likewise
  base::Mutex mutex_;
  const peer::Client* client_ ABSL_GUARDED_BY(mutex_) = nullptr;  // while there is a network
  int client_users_ ABSL_GUARDED_BY(mutex_) = 0;                  // in with_client()
  std::condition_variable idle_;
};

}  // namespace keelson::cluster
