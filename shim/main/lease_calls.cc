#include "shim/main/lease_calls.h"

#include <string>
#include <utility>

#include "api/base/wire.h"
#include "raft/peer/answers.h"
#include "raft/peer/questions.h"

namespace keelson::main {

namespace {
using model::Error;
namespace wire = base::wire;

constexpr char kRenewals[] = "/leases", kTimes[] = "/leases/internal";
constexpr size_t kMostBytes = size_t{64} << 10;
// The keys of a lease may fill the largest gRPC message that a client can receive.
constexpr size_t kMaxKeysBytes = size_t{2} << 30;

// LeaseKeepAliveRequest{ID 1}, and LeaseInternalRequest{LeaseTimeToLiveRequest 1 {ID 1, keys 2}}.
std::string encode(const store::LeaseQuestion& question) {
  std::string out, inner;
  wire::append_int(inner, 1, question.id);
  if (question.renew) return inner;
  wire::append_bool(inner, 2, question.keys);
  wire::append_message(out, 1, inner);
  return out;
}

bool decode(std::string_view bytes, store::LeaseQuestion& out) {
  std::string_view inner = bytes;
  if (!out.renew) {
    wire::Reader outer(bytes);
    while (outer.next()) {
      if (outer.field() == 1) inner = outer.bytes();
    }
    if (!outer.ok()) return false;
  }
  wire::Reader reader(inner);
  while (reader.next()) {
    if (reader.field() == 1) out.id = reader.integer();
    if (reader.field() == 2) out.keys = reader.boolean();
  }
  return reader.ok();
}

// LeaseKeepAliveResponse{ID 2, TTL 3}, and LeaseInternalResponse{LeaseTimeToLiveResponse 1
// {header 1, ID 2, TTL 3, grantedTTL 4, keys 5}}.
std::string encode(const model::LeaseInfo& lease, bool renewed) {
  std::string out, inner;
  if (!renewed) wire::append_message(inner, 1, "");
  wire::append_int(inner, 2, lease.id);
  wire::append_int(inner, 3, lease.remaining_ttl);
  if (renewed) return inner;
  wire::append_int(inner, 4, lease.granted_ttl);
  for (const std::string& key : lease.keys) wire::append_message(inner, 5, key);
  wire::append_message(out, 1, inner);
  return out;
}

bool decode(std::string_view bytes, bool renewed, model::LeaseInfo& out) {
  std::string_view inner = bytes;
  if (!renewed) {
    wire::Reader outer(bytes);
    while (outer.next()) {
      if (outer.field() == 1) inner = outer.bytes();
    }
    if (!outer.ok()) return false;
  }
  out.remaining_ttl = 0;  // as fields are that are left out
  wire::Reader reader(inner);
  while (reader.next()) {
    if (reader.field() == 3) out.remaining_ttl = reader.integer();
    if (reader.field() == 4) out.granted_ttl = reader.integer();
    if (reader.field() == 5) out.keys.emplace_back(reader.bytes());
  }
  if (renewed) out.granted_ttl = out.remaining_ttl;
  return reader.ok();
}

base::HttpResponse answer(const model::LeaseReply& reply, bool renewed) {
  if (reply.error != Error::kNone) {
    return peer::text_answer(renewed ? 400 : 500, model::text_of(reply.error));
  }
  if (reply.lease.remaining_ttl < 0) return peer::text_answer(404, "lease not found");
  return {200, {{"content-type", "application/protobuf"}}, encode(reply.lease, renewed)};
}

model::LeaseReply read_answer(const base::HttpResult& result, const store::LeaseQuestion& asked) {
  model::LeaseReply out;
  out.lease.id = asked.id;
  if (!result.error.empty()) {
    out.error = Error::kTimeout;
  } else if (result.response.status == 404) {
    out.lease.remaining_ttl = -1;
  } else if (result.response.status != 200 ||
             !decode(result.response.body, asked.renew, out.lease)) {
    out.error = Error::kNotPrimaryLessor;
  }
  return out;
}
}  // namespace

base::HttpHandler lease_pages(model::Store& store, model::Cluster& cluster,
                              base::HttpHandler others) {
  return [&store, &cluster, others = std::move(others)](base::HttpRequest request, auto respond) {
    store::LeaseQuestion question;
    question.renew = request.path == kRenewals;
    if (!question.renew && request.path != kTimes) {
      return others(std::move(request), std::move(respond));
    }
    if (request.method != "POST") return respond(peer::text_answer(405, "Method Not Allowed"));
    if (request.body.size() > kMostBytes) {
      return respond(peer::text_answer(413, "error reading body"));
    }
    if (!decode(request.body, question)) {
      return respond(peer::text_answer(400, "error unmarshalling request"));
    }
    auto done = [renewed = question.renew, respond](const model::LeaseReply& reply) {
      respond(answer(reply, renewed));
    };
    // Nobody is sent on from here: two members could take each other for the leader.
    if (store.status().leader != cluster.local_id()) {
      model::LeaseReply refused;
      refused.error = Error::kNotPrimaryLessor;
      return done(refused);
    }
    if (question.renew) return store.lease_keep_alive(question.id, std::move(done));
    store.lease_time_to_live(question.id, question.keys, std::move(done));
  };
}

void ask_for_lease(base::HttpClient& client, const model::Member& leader,
                   const store::LeaseQuestion& question, base::Done<model::LeaseReply> done) {
  peer::Question out;
  out.method = "POST";
  out.path = question.renew ? kRenewals : kTimes;
  out.headers = {{"content-type", "application/protobuf"}};
  out.body = encode(question);
  if (question.keys) out.max_response_bytes = kMaxKeysBytes;
  peer::ask_one_of(client, leader.peer_urls, std::move(out),
                   [question, done = std::move(done)](const base::HttpResult& result) mutable {
                     std::move(done)(read_answer(result, question));
                   });
}

}  // namespace keelson::main
