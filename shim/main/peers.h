// The side of a member that faces the other members: a server on the peer URLs, and raft/peer on
// it.
//
// The addresses are taken before the log is opened; until it knows who this member is, requests are
// told that the member is starting. One that is alone goes on without them: nobody can join it
// then.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "api/base/http_client.h"
#include "api/base/mutex.h"
#include "backends/log.h"
#include "backends/store/make_store.h"
#include "raft/node/network.h"
#include "raft/peer/cluster_view.h"
#include "raft/peer/peer_network.h"
#include "shim/cluster/hash_calls.h"
#include "shim/cluster/versions.h"
#include "shim/main/serve.h"
#include "shim/transport/server.h"

namespace keelson::main {

class Peers final : private peer::ClusterView {
 public:
  // Both outlive it.
  Peers(const ServeOptions& options, const Runtime& runtime);
  ~Peers() override;

  // Who applies the log. REQUIRES: before the log starts.
  void set_store(store::RunningStore& store) {
    store_ = &store.store();
    cluster_ = &store.cluster();
  }
  // As native::Connect. Null: this member cannot be reached, and the log says why.
  std::unique_ptr<node::Network> connect(const backends::Identity& identity,
                                         node::Inbound& inbound);
  // "" or why the peer URLs cannot be served.
  const std::string& listen_error() const { return fault_; }
  // "" or why this member must not take part, which it finds out when it is to be connected.
  const std::string& refusal() const { return refusal_; }

  // --- thread-safe; without a network the answer comes at once ---

  // The ID under which a peer last dialled this member before connect(); 0 if none did.
  MemberId dialled_as() const { return MemberId(dialled_as_); }
  // As store::MemberOptions has them.
  void promote_there(const model::Member& leader, MemberId learner, base::Done<model::Error> done);
  void ask_lease(const model::Member& leader, const store::LeaseQuestion& question,
                 base::Done<model::LeaseReply> done);
  // Of all other members.
  void ask_hashes(Revision revision, base::Done<std::vector<cluster::MemberHash>> done);
  // Of all members, this one included.
  void ask_versions(base::Done<std::vector<cluster::MemberVersion>> done);

 private:
  class Link;
  std::string listen();
  std::string members_json() override;
  std::string cluster_version() override { return cluster_->cluster_version(); }
  std::string storage_version() override;
  void downgrade(base::Done<peer::Downgrade> done) override;
  std::vector<model::Member> others() const;
  std::string compare_data(const backends::Identity& identity);
  void set_client(base::HttpClient* client);
  // False, and nothing done: there is no network, or no more.
  bool with_client(absl::FunctionRef<void(base::HttpClient&)> ask);

  const ServeOptions& options_;
  const Runtime& runtime_;
  model::Store* store_ = nullptr;
  model::Cluster* cluster_ = nullptr;
  const transport::MethodTable methods_;  // none
  base::HttpHandler pages_;
  base::HttpStreamRoutes routes_;
  std::atomic<bool> connected_{false};  // pages_ and routes_ are set
  std::atomic<uint64_t> dialled_as_{0};
  std::unique_ptr<transport::Server> server_;
  std::string fault_;    // why there is no server
  std::string refusal_;  // why there must be none
  MemberId self_;        // once connected
  base::Mutex mutex_;
  base::HttpClient* client_ ABSL_GUARDED_BY(mutex_) = nullptr;  // while there is a network
  int asking_ ABSL_GUARDED_BY(mutex_) = 0;                      // in with_client()
  std::condition_variable idle_;
};

}  // namespace keelson::main
