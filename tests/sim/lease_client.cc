#include "tests/sim/lease_client.h"

#include <memory>
#include <string>
#include <utility>

#include "api/proto/rpc.pb.h"

namespace keelson::sim {

namespace {
using std::chrono::milliseconds;

constexpr base::Duration kLatency = milliseconds(1);
}  // namespace

void LeaseClient::next() {
  world_.time.after(milliseconds(random_.between(200, 1200)), [this] {
    if (stopped_) return;
    if (id_ == 0) {
      grant();
    } else if (keeps_ > 0) {
      --keeps_;
      call(id_, true);
      if (random_.chance(30)) call(id_, false);
    } else if (random_.chance(50)) {
      revoke();
    } else {
      id_ = 0;  // it ends by itself
    }
    next();
  });
}

void LeaseClient::propose(model::Command command, base::Done<model::Reply> done) {
  Machine* machine = world_.any_up(random_);
  if (machine == nullptr) return;
  command.caller = world_.caller;
  // A busy leader applies an entry after a follower has acknowledged it.
  if (Machine* leader = random_.chance(30) ? world_.leader() : nullptr) {
    leader->apply_stalled_until = world_.time.now() + milliseconds(random_.between(1, 20));
  }
  machine->arrive([machine, command = std::move(command), done = std::move(done)]() mutable {
    machine->store().propose(
        std::move(command), [machine, done = std::move(done)](model::Reply reply) mutable {
          machine->send(kLatency, [done = std::move(done), reply = std::move(reply)]() mutable {
            std::move(done)(std::move(reply));
          });
        });
  });
}

void LeaseClient::grant() {
  model::Command command;
  command.body = model::LeaseGrantRequest{static_cast<int64_t>(random_.between(2, 5)), 0};
  propose(std::move(command), [this, asked = world_.time.now()](model::Reply reply) {
    etcdserverpb::LeaseGrantResponse got;
    if (reply.error != model::Error::kNone || !got.ParseFromString(reply.body)) return;
    granted(got.id(), got.ttl(), asked);
  });
}

void LeaseClient::granted(LeaseId id, int64_t ttl, base::Duration asked) {
  if (id_ != 0) return;  // another one came earlier
  id_ = id;
  keeps_ = random_.below(12);
  rules_.promised(id, asked, ttl);
  call(id, false);
  model::Command command;
  command.storage = std::make_unique<std::string>("lease" + std::to_string(random_.below(4)));
  command.body = model::PutRequest{*command.storage, {}, id};
  propose(std::move(command), [](const model::Reply&) {});
}

void LeaseClient::call(LeaseId id, bool renew) {
  Machine* machine = random_.chance(30) ? world_.leader() : nullptr;
  if (machine == nullptr) machine = world_.any_up(random_);
  if (machine == nullptr) return;
  machine->arrive([this, machine, request = rules_.begin(id, renew)] {
    const auto done = [this, machine, request](model::LeaseReply reply) {
      machine->send(kLatency,
                    [this, request, reply = std::move(reply)] { on_reply(request, reply); });
    };
    if (request.renew) return machine->store().lease_keep_alive(request.id, done);
    machine->store().lease_time_to_live(request.id, false, done);
  });
}

void LeaseClient::on_reply(const LeaseRules::Request& request, const model::LeaseReply& reply) {
  world_.trace.note("lease", {request.id, request.renew, static_cast<int64_t>(reply.error),
                              reply.lease.remaining_ttl});
  rules_.check(request, reply);
  const bool missing = reply.error == model::Error::kNone && reply.lease.remaining_ttl < 0;
  if (missing && request.id == id_) id_ = 0;
}

void LeaseClient::revoke() {
  const LeaseId id = std::exchange(id_, 0);
  rules_.may_end(id);
  model::Command command;
  command.body = model::LeaseRevokeRequest{id};
  propose(std::move(command), [this, id](const model::Reply&) { call(id, false); });
}

}  // namespace keelson::sim
