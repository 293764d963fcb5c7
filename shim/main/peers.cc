#include "shim/main/peers.h"

#include <utility>

#include "backends/member_json.h"
#include "raft/peer/headers.h"
#include "raft/peer/pages.h"
#include "shim/cluster/hash_checks.h"
#include "shim/main/early_client.h"
#include "shim/main/lease_calls.h"
#include "shim/main/peer_reports.h"
#include "shim/main/promotion.h"
#include "shim/transport/tls/self_signed.h"

namespace keelson::main {

namespace {
// etcd closes the connections that it has not heard of for 5 s.
constexpr base::Duration kIdle = std::chrono::seconds(4);
}  // namespace

// What the log holds. It ends in the order that raft/peer asks for.
class Peers::Link final : public node::Network {
 public:
  Link(Peers& peers, const backends::Identity& identity)
      : peers_(peers),
        network_({{identity.member, identity.cluster, peers.options_.peer_urls},
                  std::chrono::seconds(1) + peers.options_.election_timeout},
                 {peers.runtime_.threads, peers.runtime_.clock, peers.runtime_.logger,
                  peers.runtime_.metrics}) {}
  ~Link() override {
    network_.stop();
    peers_.set_client(nullptr);
    peers_.server_->drain(base::Duration::zero());  // what was asked ends, and may try another URL
    client_.reset();
    peers_.server_.reset();
  }

  // "" or why nobody can be asked.
  std::string start(node::Inbound& inbound) {
    std::string error;
    client_ = peers_.server_->http_client({peers_.options_.peer_client_tls, kIdle}, error);
    if (client_ == nullptr) return error;
    peers_.routes_ = network_.routes();
    network_.start(*client_, inbound);
    peers_.connected_ = true;
    peers_.set_client(client_.get());
    return "";
  }

  void set_member(MemberId member, std::vector<std::string> peer_urls) override {
    network_.set_member(member, std::move(peer_urls));
  }
  void remove_member(MemberId member) override { network_.remove_member(member); }
  void send(std::vector<core::Message> messages) override { network_.send(std::move(messages)); }
  void send_snapshot(node::OutgoingSnapshot snapshot) override {
    network_.send_snapshot(std::move(snapshot));
  }
  std::optional<base::MonotonicTime> heard_since(MemberId member) override {
    return network_.heard_since(member);
  }

 private:
  Peers& peers_;
  peer::PeerNetwork network_;
  std::unique_ptr<base::HttpClient> client_;
};

Peers::Peers(const ServeOptions& options, const Runtime& runtime)
    : options_(options), runtime_(runtime) {
  transport::ServerOptions server = options.transport;
  server.io_threads = 1;
  const auto pages = [this](base::HttpRequest request, auto respond) {
    if (connected_) return pages_(std::move(request), std::move(respond));
    if (const auto id = peer::parse_id(peer::header(request.headers, "x-raft-to")))
      dialled_as_ = id->value();
    respond(starting_response(options_.initialized));
  };
  const auto routes = [this](const base::HttpRequest& head) {
    return connected_ ? routes_(head) : base::HttpStreamHandler();
  };
  server_ = transport::Server::make(server, {methods_, pages, runtime.threads, runtime.clock,
                                             runtime.logger, runtime.metrics, routes});
  fault_ = listen();
  if (fault_.empty()) server_->start();
}

Peers::~Peers() = default;

std::string Peers::listen() {
  transport::TlsOptions tls = options_.peer_tls;
  std::string wrong =
      transport::provide_self_signed(tls, runtime_.files, runtime_.clock, runtime_.logger);
  for (const transport::Listen& listener : options_.peer_listeners) {
    if (wrong.empty()) wrong = server_->listen(listener, tls);
  }
  return wrong;
}

std::unique_ptr<node::Network> Peers::connect(const backends::Identity& identity,
                                              node::Inbound& inbound) {
  self_ = identity.member;
  if (options_.checks.data_at_start) refusal_ = compare_data(identity);
  if (!refusal_.empty()) return nullptr;
  if (fault_.empty()) {
    base::HttpHandler others = promotion_page(*store_, *cluster_);
    others = cluster::hash_page(*store_, *cluster_, lease_pages(*store_, *cluster_, others));
    pages_ = peer::pages({identity.cluster, *this, runtime_.clock}, std::move(others));
    auto link = std::make_unique<Link>(*this, identity);
    fault_ = link->start(inbound);
    if (fault_.empty()) {
      KEELSON_LOG(runtime_.logger, kInfo, "serving peer traffic",
                  {"address", options_.listen_peer_urls});
      return link;
    }
  }
  KEELSON_LOG(runtime_.logger, kWarn, "cannot serve other members", {"error", fault_});
  return nullptr;
}

void Peers::promote_there(const model::Member& leader, MemberId learner,
                          base::Done<model::Error> done) {
  const bool asked = with_client([&](base::HttpClient& client) {
    ask_for_promotion(client, leader, learner, std::move(done));
  });
  if (!asked) std::move(done)(model::Error::kNotLeader);
}

void Peers::ask_lease(const model::Member& leader, const store::LeaseQuestion& question,
                      base::Done<model::LeaseReply> done) {
  const bool asked = with_client(
      [&](base::HttpClient& client) { ask_for_lease(client, leader, question, std::move(done)); });
  if (asked) return;
  model::LeaseReply refused;
  refused.error = model::Error::kNotPrimaryLessor;
  std::move(done)(std::move(refused));
}

void Peers::ask_hashes(Revision revision, base::Done<std::vector<cluster::MemberHash>> done) {
  const bool asked = with_client([&](base::HttpClient& client) {
    cluster::ask_for_hashes(client, others(),
                            {cluster_->cluster_id(), revision, options_.request_timeout()},
                            std::move(done));
  });
  if (!asked) std::move(done)({});
}

void Peers::ask_versions(base::Done<std::vector<cluster::MemberVersion>> done) {
  const cluster::MemberVersion own = cluster::own_version(*cluster_);
  const bool asked = with_client([&](base::HttpClient& client) {
    cluster::ask_for_versions(
        client, others(), options_.request_timeout(),
        [own, done = std::move(done)](std::vector<cluster::MemberVersion> all) mutable {
          all.push_back(own);
          std::move(done)(std::move(all));
        });
  });
  if (!asked) std::move(done)({own});
}

std::vector<model::Member> Peers::others() const {
  std::vector<model::Member> out = cluster_->members();
  std::erase_if(out, [this](const model::Member& member) { return member.id == self_; });
  return out;
}

// Before this member speaks to the others, and they to it: nobody may follow wrong data.
std::string Peers::compare_data(const backends::Identity& identity) {
  EarlyClient early(options_, runtime_);
  if (!early.fault().empty()) return early.fault();
  cluster::Waiter waiter;
  const auto ask = [&](Revision revision, base::Done<std::vector<cluster::MemberHash>> done) {
    cluster::ask_for_hashes(early.client(), others(),
                            {identity.cluster, revision, options_.request_timeout()},
                            std::move(done));
  };
  cluster::HashChecks checks(
      {*store_, *cluster_, ask, waiter, runtime_.logger, options_.request_timeout()});
  return checks.at_start(identity.member);
}

// Returns once nobody uses the one before.
void Peers::set_client(base::HttpClient* client) {
  base::Lock lock(mutex_);
  client_ = client;
  while (asking_ > 0) lock.wait(idle_);
}

// Not under the mutex, for an answer may come before `ask` returns, and lead to another question.
bool Peers::with_client(absl::FunctionRef<void(base::HttpClient&)> ask) {
  base::HttpClient* client = nullptr;
  {
    const base::Lock lock(mutex_);
    if (client_ == nullptr) return false;
    client = client_;
    ++asking_;
  }
  ask(*client);
  const base::Lock lock(mutex_);
  if (--asking_ == 0) idle_.notify_all();
  return true;
}

std::string Peers::members_json() {
  std::string out = "[";
  for (const model::Member& member : cluster_->members()) {
    if (out.size() > 1) out += ',';
    out += backends::member_to_json(member);
  }
  return out + "]";
}

std::string Peers::storage_version() {
  return store_->status().storage_version;
}

void Peers::downgrade(base::Done<peer::Downgrade> done) {
  store_->read_barrier([this, done = std::move(done)](model::Error error) mutable {
    std::move(done)({std::string(model::text_of(error)), cluster_->downgrade().enabled});
  });
}

}  // namespace keelson::main
