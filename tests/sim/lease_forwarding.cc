#include "tests/sim/lease_forwarding.h"

#include <chrono>
#include <functional>
#include <memory>
#include <utility>

#include "raft/peer/request.h"
#include "shim/cluster/lease_forwarding.h"
#include "tests/support/page_client.h"

namespace keelson::sim {
namespace {

using Respond = std::function<void(base::HttpResponse)>;

// Passes on only the first outcome, and only to the process that sent the request.
Respond once(Machine& sender, Respond respond) {
  return [&sender, life = sender.life(),
          pending = std::make_shared<Respond>(std::move(respond))](base::HttpResponse response) {
    if (*pending && sender.life() == life) std::exchange(*pending, nullptr)(std::move(response));
  };
}

void serve(Common& common, Machine& leader, const base::HttpRequest& request, Respond respond) {
  leader.log().skip_barriers = common.bugs.stale_lease_reads && request.path == "/leases/internal";
  cluster::lease_handler(leader.store(), leader.cluster(), nullptr)(request, std::move(respond));
  leader.log().skip_barriers = false;
}

void post(Common& common, Machine& sender, MemberId to, const base::HttpRequest& request,
          const Respond& respond) {
  common.time.after(peer::Request().timeout, [&sender, respond] {
    sender.arrive([respond] { respond({504, {}, "timeout"}); });
  });
  common.network.deliver(
      sender, to, [&common, from = sender.id(), request, respond](Machine& leader) {
        serve(common, leader, request,
              [&common, &leader, from, respond](const base::HttpResponse& response) {
                common.network.deliver(leader, from,
                                       [respond, response](Machine&) { respond(response); });
              });
      });
}

}  // namespace

void configure_leases(Common& common, Machine& machine, store::MemberOptions& options) {
  if (machine.number() % 2 == 1) options.lease_checkpoint_interval = std::chrono::seconds(2);
  options.ask_lease = [&common, &machine](const model::Member& leader,
                                          const store::LeaseQuestion& question,
                                          base::Done<model::LeaseReply> done) {
    const auto client = std::make_shared<tests::PageClient>();
    client->page = [&common, &machine, to = leader.id](const base::HttpRequest& request,
                                                       Respond respond) {
      post(common, machine, to, request, once(machine, std::move(respond)));
    };
    // The callback keeps the client alive until the response.
    cluster::forward_lease_request(
        *client, leader, question,
        [client, done = std::move(done)](model::LeaseReply reply) mutable {
          std::move(done)(std::move(reply));
        });
  };
}

}  // namespace keelson::sim
