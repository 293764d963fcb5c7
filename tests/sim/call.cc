#include "tests/sim/call.h"

#include <memory>
#include <utility>

#include "api/proto/rpc.pb.h"

namespace keelson::sim {

namespace {
using CallKind = Call::Kind;

// A copy of the call, which the command points into. An entry may be applied after its timeout.
struct KeptCall final : base::Requester {
  explicit KeptCall(Call original) : call(std::move(original)) {}
  bool has_given_up() const override { return *call.cancelled; }
  const Call call;
};

model::TxnRequest swap(const Call& call) {
  model::TxnRequest out;
  model::Compare compare;
  compare.target = model::CompareTarget::kMod;
  compare.key = call.key;
  compare.number = call.at;
  out.compare.push_back(compare);
  out.success.emplace_back(model::PutRequest{call.key, call.value});
  model::RangeRequest get;
  get.key = call.key;
  out.failure.emplace_back(get);
  return out;
}

model::TxnRequest pair(const Call& call) {
  model::TxnRequest out;
  out.success.emplace_back(model::PutRequest{call.key, call.value});
  out.success.emplace_back(model::PutRequest{call.other, call.value});
  return out;
}

std::string text(const Change* change) {
  return change == nullptr ? "nothing" : change->value + " @" + std::to_string(change->mod);
}
std::string text(const mvccpb::KeyValue& kv) {
  return kv.value() + " @" + std::to_string(kv.mod_revision());
}

// The revision made these changes and no others, and after the client had asked.
std::string changed(const Truth& truth, const Call& call, Revision at) {
  if (at <= call.floor) return "a write took effect before it was asked for";
  if (at > truth.latest()) return "a write at a revision that no member has shown";
  const std::vector<Change>& changes = truth.changes(at);
  const bool removes = call.kind == CallKind::kDelete;
  const auto is = [&](size_t i, const std::string& key) {
    return changes[i].key == key && changes[i].deleted == removes && changes[i].value == call.value;
  };
  const bool two = call.kind == CallKind::kPair;
  const bool right =
      changes.size() == (two ? 2 : 1) && is(0, call.key) && (!two || is(1, call.other));
  return right ? "" : "revision " + std::to_string(at) + " has another write";
}

std::string compare(const Truth& truth, const etcdserverpb::RangeResponse& got,
                    const std::string& key, Revision at) {
  if (at > truth.latest()) return "a read of a revision that no member has shown";
  const Change* is = truth.live(key, at);
  const bool same = is == nullptr ? got.kvs_size() == 0
                                  : got.kvs_size() == 1 && got.kvs(0).value() == is->value &&
                                        got.kvs(0).mod_revision() == is->mod &&
                                        got.kvs(0).create_revision() == is->create;
  if (same) return "";
  return key + " at " + std::to_string(at) + " is " + text(is) + ", and was read as " +
         (got.kvs_size() == 0 ? "nothing" : text(got.kvs(0)));
}

std::string compare_all(const Truth& truth, const etcdserverpb::RangeResponse& got,
                        const std::string& prefix, Revision at) {
  if (at > truth.latest()) return "a list of a revision that no member has shown";
  const std::vector<const Change*> all = truth.live_all(prefix, at);
  bool same = static_cast<int>(all.size()) == got.kvs_size();
  for (int i = 0; same && i < got.kvs_size(); ++i) {
    const Change& is = *all[static_cast<size_t>(i)];
    same = got.kvs(i).key() == is.key && got.kvs(i).value() == is.value;
  }
  return same ? "" : "a list of " + prefix + " at " + std::to_string(at) + " is another state";
}

std::string swapped(const Truth& truth, const Call& call, const model::Reply& reply) {
  etcdserverpb::TxnResponse got;
  if (!got.ParseFromString(reply.body)) return "an answer that cannot be read";
  const Revision before = got.succeeded() ? reply.revision - 1 : reply.revision;
  const Change* was = truth.live(call.key, before);
  if (got.succeeded() != ((was == nullptr ? 0 : was->mod) == call.at)) {
    return "a comparison of " + std::to_string(call.at) + " with " + text(was) + " went wrong";
  }
  if (got.succeeded()) return changed(truth, call, reply.revision);
  return compare(truth, got.responses(0).response_range(), call.key, reply.revision);
}

std::string read(const Truth& truth, const Call& call, const model::Reply& reply) {
  etcdserverpb::RangeResponse got;
  if (!got.ParseFromString(reply.body)) return "an answer that cannot be read";
  const Revision at = call.at != 0 ? call.at : reply.revision;
  return call.kind == CallKind::kList ? compare_all(truth, got, call.key, at)
                                      : compare(truth, got, call.key, at);
}
}  // namespace

void put_to(model::Store& store, const Call& asked, base::Done<model::Reply> done) {
  const auto kept = std::make_shared<KeptCall>(asked);
  const Call& call = asked.writes() ? kept->call : asked;
  model::Command command;
  command.requester = kept;
  command.caller = call.caller;
  model::RangeRequest range;
  range.caller = &call.caller;
  switch (call.kind) {
    case CallKind::kPut:
      command.body = model::PutRequest{call.key, call.value};
      break;
    case CallKind::kDelete:
      command.body = model::DeleteRangeRequest{call.key, {}};
      break;
    case CallKind::kSwap:
      command.body = swap(call);
      break;
    case CallKind::kPair:
      command.body = pair(call);
      break;
    case CallKind::kCompact:
      command.body = model::CompactionRequest{call.at, false};
      break;
    case CallKind::kGet:
    case CallKind::kList:
      range.key = call.key;
      range.range_end = call.other;
      range.revision = call.at;
      range.serializable = call.serializable;
      return store.range(range, std::move(done));
  }
  store.propose(std::move(command), std::move(done));
}

std::string contradiction(const Truth& truth, const Call& call, const model::Reply& reply) {
  if (!call.serializable && reply.revision < call.floor) {
    return "asked at revision " + std::to_string(call.floor) + " and answered at " +
           std::to_string(reply.revision);
  }
  if (call.kind == CallKind::kCompact) return "";
  if (call.kind == CallKind::kSwap) return swapped(truth, call, reply);
  if (!call.writes()) return read(truth, call, reply);
  if (call.kind == CallKind::kDelete) {
    etcdserverpb::DeleteRangeResponse got;
    if (!got.ParseFromString(reply.body)) return "an answer that cannot be read";
    if (got.deleted() == 0) return compare(truth, {}, call.key, reply.revision);
  }
  return changed(truth, call, reply.revision);
}

}  // namespace keelson::sim
