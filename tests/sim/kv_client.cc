#include "tests/sim/kv_client.h"

#include <algorithm>
#include <utility>

namespace keelson::sim {

namespace {
using std::chrono::milliseconds;
constexpr base::Duration kPatience = milliseconds(1500);

// Surely not done.
bool refuses(model::Error error) {
  return error == model::Error::kNoLeader || error == model::Error::kRequestTooManyRequests;
}
}  // namespace

void KvClient::think() {
  if (stopped_) return;
  world_.time.after(milliseconds(random_.between(1, 200)), [this] { ask(); });
}

void KvClient::ask() {
  if (machine_ == nullptr || !machine_->up() || random_.chance(10)) {
    machine_ = world_.any_up(random_);
  }
  if (machine_ == nullptr) return think();
  const CallRef call = make();
  ++asked_;
  const uint64_t number = ++number_;
  world_.time.after(latency(), [this, machine = machine_, call, number] {
    machine->arrive([this, machine, call, number] { hand_over(*machine, call, number); });
  });
  world_.time.after(kPatience, [this, call, number] {
    // The other half stand for clients that have vanished, which a server cannot tell.
    if (random_.chance(50)) *call->cancelled = true;
    if (number_ == number) machine_ = nullptr;
    go_on(number);
  });
}

KvClient::CallRef KvClient::make() {
  using Kind = Call::Kind;
  auto out = std::make_shared<Call>();
  Call& call = *out;
  call.caller = world_.caller;
  call.key = key();
  call.floor = world_.truth.latest();
  const uint64_t what = random_.below(100);
  if (what < 30) {
    call.kind = Kind::kPut;
  } else if (what < 37) {
    call.kind = Kind::kDelete;
    return out;
  } else if (what < 50) {
    call.kind = Kind::kSwap;
    call.key = swap_key_.empty() ? call.key : swap_key_;
    call.at = swap_at_;
  } else if (what < 55) {
    call.kind = Kind::kPair;
    call.other = call.key + "x";
  } else if (what < 57) {
    call.kind = Kind::kCompact;
    call.at = std::max<Revision>(1, call.floor - static_cast<Revision>(random_.below(60)));
    return out;
  } else {
    call.kind = what < 90 ? Kind::kGet : Kind::kList;
    if (call.kind == Kind::kList) call.key = "k", call.other = "l";
    call.serializable = random_.chance(25);
    if (random_.chance(10)) call.at = std::max<Revision>(1, call.floor - 10);
    return out;
  }
  call.write = world_.truth.begin_write();
  // A few values exceed an append message, the watch queues and a whole segment of the log.
  const uint64_t longest = random_.below(500) == 0 ? 80'000 : 100;
  call.value = std::to_string(call.write) + std::string(random_.below(longest), '.');
  return out;
}

void KvClient::hand_over(Machine& machine, const CallRef& call, uint64_t number) {
  ++world_.unanswered;
  put_to(machine.store(), *call, [this, &machine, call, number](model::Reply reply) {
    --world_.unanswered;
    if (random_.chance(1)) return;  // the answer is lost
    machine.send(latency(), [this, call, number, reply = std::move(reply), life = machine.life(),
                             who = machine.number()] {
      hear(call, reply, life * 100 + static_cast<uint64_t>(who));
      if (number_ == number) compare_with_before(reply, life * 100 + static_cast<uint64_t>(who));
      go_on(number);
    });
  });
}

void KvClient::hear(const CallRef& call, const model::Reply& reply, uint64_t from) {
  world_.trace.note("answer", {static_cast<int64_t>(call->kind), static_cast<int64_t>(reply.error),
                               reply.revision, static_cast<int64_t>(call->write)});
  if (call->writes() && refuses(reply.error) && call->write != 0) {
    world_.truth.refused(call->write);
  }
  if (reply.error != model::Error::kNone) return;
  ++answered_;
  const std::string wrong = contradiction(world_.truth, *call, reply);
  if (!wrong.empty()) {
    world_.trace.fault(wrong + " (request " + std::to_string(static_cast<int>(call->kind)) +
                       " of " + call->key + " to member " + std::to_string(from % 100) + ")");
  }
  if (call->kind == Call::Kind::kGet && call->at == 0) {
    const Change* now = world_.truth.live(call->key, reply.revision);
    swap_key_ = call->key;
    swap_at_ = now == nullptr ? 0 : now->mod;
  }
}

void KvClient::compare_with_before(const model::Reply& reply, uint64_t from) {
  if (reply.error != model::Error::kNone) return;
  if (seen_from_ == from && reply.revision < seen_) {
    world_.trace.fault("a member has gone back from " + std::to_string(seen_) + " to " +
                       std::to_string(reply.revision));
  }
  seen_ = seen_from_ == from ? std::max(seen_, reply.revision) : reply.revision;
  seen_from_ = from;
}

void KvClient::go_on(uint64_t number) {
  if (number_ != number) return;
  ++number_;
  think();
}

}  // namespace keelson::sim
