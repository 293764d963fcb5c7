#include "shim/cluster/peer_server.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "api/base/wake_batch.h"
#include "backends/contract/formats/member_json.h"
#include "raft/peer/headers.h"
#include "raft/peer/info_handler.h"
#include "shim/cluster/disk_calls.h"
#include "shim/cluster/force_check.h"
#include "shim/cluster/hash_checks.h"
#include "shim/cluster/lease_forwarding.h"
#include "shim/cluster/peer_reports.h"
#include "shim/cluster/promotion.h"
#include "shim/cluster/startup_client.h"
#include "shim/transport/io/inbox.h"
#include "shim/transport/tls/self_signed.h"

namespace keelson::cluster {

namespace {
// etcd closes connections that have been idle for 5 s.
constexpr base::Duration kIdleTimeout = std::chrono::seconds(4);
}  // namespace

// The network as the log owns it. It shuts down in the order that raft/peer requires.
class PeerServer::Link final : public node::Network {
 public:
  Link(PeerServer& peers, const backends::Identity& identity)
      : peers_(peers),
        identity_(identity),
        network_({{identity.member, identity.cluster, peers.options_.peer_urls},
                  std::chrono::seconds(1) + peers.options_.election_timeout,
                  peers.options_.io_timeouts},
                 {peers.runtime_.threads, peers.runtime_.clock, peers.runtime_.logger,
                  peers.runtime_.metrics}) {}
  ~Link() override {
    network_.stop();
    peers_.set_client(nullptr);
    peers_.server_->drain(base::Duration::zero());  // failing requests may try another URL
    http_.reset();
    peers_.server_.reset();
  }

  absl::Status start(node::Inbound& inbound) {
    std::string error;
    http_ = peers_.server_->http_client(
        {peers_.options_.peer_client_tls, kIdleTimeout, peers_.options_.local_address}, error);
    if (http_ == nullptr) return absl::FailedPreconditionError(error);
    peers_.routes_ = network_.routes();
    network_.start(*http_, inbound);
    peers_.connected_ = true;
    peers_.set_client(&client_.emplace(network_.client()));
    return absl::OkStatus();
  }

  void set_member(MemberId member, std::vector<std::string> peer_urls) override {
    network_.set_member(member, std::move(peer_urls));
  }
  void remove_member(MemberId member) override { network_.remove_member(member); }
  void send(std::vector<core::Message> messages) override {
    // The I/O thread encrypts larger batches while this one goes on.
    const auto is_large = [](const core::Message& message) {
      constexpr size_t kMaxDirectBytes = size_t{16} << 10;
      return message.entries.size() > 1 ||
             (!message.entries.empty() && message.entries[0].data.size() > kMaxDirectBytes);
    };
    const base::WakeBatch one_wake_up;
    std::optional<transport::DirectSend> direct;
    if (std::ranges::none_of(messages, is_large)) direct.emplace();
    network_.send(std::move(messages));
  }
  void send_snapshot(node::OutgoingSnapshot snapshot) override {
    network_.send_snapshot(std::move(snapshot));
  }
  void cancel_snapshots() override { network_.cancel_snapshots(); }
  std::optional<base::MonotonicTime> active_since(MemberId member) override {
    return network_.active_since(member);
  }
  bool accepts_term_bound(MemberId member) override { return network_.accepts_term_bound(member); }
  void ask_about_disk(const std::vector<std::string>& urls,
                      base::Done<absl::StatusOr<node::DiskReport>> done) override {
    cluster::ask_about_disk(network_.client(), identity_, urls, std::move(done));
  }
  void ask_for_state(const std::vector<std::string>& urls, Index at_least,
                     base::Done<absl::Status> done) override {
    cluster::ask_for_state(network_.client(), identity_, urls, at_least, std::move(done));
  }
  void ask_for_trial(const std::vector<std::string>& urls, Term term, base::Duration timeout,
                     base::Done<absl::Status> done) override {
    cluster::ask_for_trial(network_.client(), identity_, urls, {term, timeout}, std::move(done));
  }

 private:
  PeerServer& peers_;
  const backends::Identity identity_;
  peer::PeerNetwork network_;
  std::unique_ptr<base::HttpClient> http_;
  std::optional<peer::Client> client_;
};

PeerServer::PeerServer(const Options& options, const base::Runtime& runtime)
    : options_(options), runtime_(runtime) {
  transport::ServerOptions server = options.transport;
  server.io_threads = 1;
  const auto pages = [this](base::HttpRequest request, auto respond) {
    if (connected_ && inbound_->has_state())
      return serve_page(std::move(request), std::move(respond));
    if (const auto id = peer::parse_id(base::header(request.headers, "x-raft-to")))
      dialled_as_ = id->value();
    base::HttpResponse response = starting_response(options_.initialized);
    // The keys are not loaded yet, so a member of a new cluster can only tell its flags.
    if (options_.has_encryption_config && !options_.initialized) announce_encryption(response);
    respond(std::move(response));
  };
  const auto routes = [this](const base::HttpRequest& head) {
    return connected_ ? routes_(head) : base::HttpStreamHandler();
  };
  server_ = transport::Server::make(server, {methods_, pages, runtime.threads, runtime.clock,
                                             runtime.logger, runtime.metrics, routes});
  listen_status_ = listen();
  if (listen_status_.ok()) server_->start();
}

PeerServer::~PeerServer() = default;

void PeerServer::serve_page(base::HttpRequest request,
                            std::function<void(base::HttpResponse)> respond) {
  const bool announces = request.path == "/members" && options_.encrypts && options_.encrypts();
  if (!announces) return handler_(std::move(request), std::move(respond));
  handler_(std::move(request), [respond = std::move(respond)](base::HttpResponse response) {
    announce_encryption(response);
    respond(std::move(response));
  });
}

absl::Status PeerServer::listen() {
  transport::TlsOptions tls = options_.peer_tls;
  tls.peer_endpoint = true;
  KEELSON_RETURN_IF_ERROR(base::to_status(
      transport::provide_self_signed(tls, runtime_.files, runtime_.clock, runtime_.logger)));
  for (const transport::Listen& listener : options_.peer_listeners) {
    KEELSON_RETURN_IF_ERROR(base::to_status(server_->listen(listener, tls)));
  }
  return absl::OkStatus();
}

std::unique_ptr<node::Network> PeerServer::connect(const backends::Identity& identity,
                                                   node::Inbound& inbound) {
  KEELSON_CHECK(store_ != nullptr, "set_store() was called");
  self_ = identity.member;
  inbound_ = &inbound;
  if (options_.checks.data_at_start && inbound.has_state()) data_status_ = compare_data(identity);
  if (!data_status_.ok()) return nullptr;
  if (listen_status_.ok()) {
    base::HttpHandler others = promotion_handler(*store_, *cluster_, require_root_);
    others = hash_page(*store_, *cluster_, lease_handler(*store_, *cluster_, others));
    others = disk_pages(identity.cluster, inbound, std::move(others));
    handler_ = peer::info_handler({identity.cluster, *this, runtime_.clock}, std::move(others));
    auto link = std::make_unique<Link>(*this, identity);
    listen_status_ = link->start(inbound);
    if (listen_status_.ok()) {
      KEELSON_LOG(runtime_.logger, kInfo, "serving peer traffic",
                  {"address", options_.listen_peer_urls});
      return link;
    }
  }
  KEELSON_LOG(runtime_.logger, kWarn,
              "cannot serve peer traffic; check --listen-peer-urls and the peer TLS flags",
              {"error", base::error_text(listen_status_)});
  return nullptr;
}

absl::Status PeerServer::check_force(const backends::Identity& identity,
                                     const backends::Roster& roster) {
  KEELSON_CHECK(store_ != nullptr, "set_store() was called");
  if (options_.force_ignores_peers) return absl::OkStatus();
  const auto is_dialled = [&] { return dialled_as() == identity.member; };
  return cluster::check_force(options_, runtime_,
                              {identity, roster, store_->published_revision(), is_dialled});
}

void PeerServer::promote(const model::Member& leader, const model::MembershipChange& promotion,
                         base::Done<model::Error> done) {
  const bool sent = with_client([&](const peer::Client& client) {
    forward_promotion(client, leader, promotion, std::move(done));
  });
  if (!sent) std::move(done)(model::Error::kNotLeader);
}

void PeerServer::forward_lease(const model::Member& leader, const store::LeaseQuestion& request,
                               base::Done<model::LeaseReply> done) {
  const bool sent = with_client([&](const peer::Client& client) {
    forward_lease_request(client, leader, request, std::move(done));
  });
  if (sent) return;
  model::LeaseReply refused;
  refused.error = model::Error::kNotPrimaryLessor;
  std::move(done)(std::move(refused));
}

void PeerServer::fetch_hashes(Revision revision, base::Done<std::vector<MemberHash>> done) {
  const bool sent = with_client([&](const peer::Client& client) {
    ask_for_hashes(client, others(), {cluster_->cluster_id(), revision, options_.request_timeout()},
                   std::move(done));
  });
  if (!sent) std::move(done)({});
}

void PeerServer::fetch_versions(base::Done<std::vector<MemberVersion>> done) {
  const MemberVersion own = own_version(*cluster_);
  const bool sent = with_client([&](const peer::Client& client) {
    ask_for_versions(client, others(), options_.request_timeout(),
                     [own, done = std::move(done)](std::vector<MemberVersion> all) mutable {
                       all.push_back(own);
                       std::move(done)(std::move(all));
                     });
  });
  if (!sent) std::move(done)({own});
}

std::vector<model::Member> PeerServer::others() const {
  std::vector<model::Member> out = cluster_->members();
  std::erase_if(out, [this](const model::Member& member) { return member.id == self_; });
  return out;
}

// Runs before any Raft traffic, so that corrupt data cannot be replicated.
absl::Status PeerServer::compare_data(const backends::Identity& identity) {
  StartupClient startup(options_, runtime_);
  KEELSON_RETURN_IF_ERROR(startup.status());
  base::Waiter waiter;
  const auto ask = [&](Revision revision, base::Done<std::vector<MemberHash>> done) {
    ask_for_hashes(startup.client(), others(),
                   {identity.cluster, revision, options_.request_timeout()}, std::move(done));
  };
  HashChecks checks({*store_, *cluster_, ask, waiter, runtime_.logger, runtime_.clock,
                     options_.request_timeout()});
  return checks.at_start(identity.member);
}

// Returns once the previous client is no longer in use.
void PeerServer::set_client(const peer::Client* client) {
  base::Lock lock(mutex_);
  client_ = client;
  while (client_users_ > 0) lock.wait(idle_);
}

// Not under the mutex: a response may arrive before `send` returns, and cause another request.
bool PeerServer::with_client(absl::FunctionRef<void(const peer::Client&)> send) {
  const peer::Client* client = nullptr;
  {
    const base::Lock lock(mutex_);
    if (client_ == nullptr) return false;
    client = client_;
    ++client_users_;
  }
  send(*client);
  const base::Lock lock(mutex_);
  if (--client_users_ == 0) idle_.notify_all();
  return true;
}

std::string PeerServer::members_json() {
  std::string out = "[";
  for (const model::Member& member : cluster_->members()) {
    if (out.size() > 1) out += ',';
    out += backends::member_to_json(member);
  }
  return out + "]";
}

std::string PeerServer::storage_version() {
  return store_->status().storage_version;
}

void PeerServer::downgrade(base::Done<peer::Downgrade> done) {
  store_->read_barrier([this, done = std::move(done)](model::Error error) mutable {
    std::move(done)({std::string(model::text_of(error)), cluster_->downgrade().enabled});
  });
}

}  // namespace keelson::cluster
