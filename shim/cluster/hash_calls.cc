#include "shim/cluster/hash_calls.h"

#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/waiter.h"
#include "api/model/auth.h"
#include "raft/peer/headers.h"
#include "raft/peer/responses.h"

namespace keelson::cluster {

namespace {
using model::Error;

constexpr char kPath[] = "/members/hashkv";
constexpr char kCluster[] = "x-etcd-cluster-id";
constexpr char kAuthSummary[] = "x-keelson-auth-summary";

// Of the page, which has no "etcdserver: " in front of it.
std::string_view page_text(Error error) {
  const std::string_view text = model::text_of(error);
  const size_t colon = text.find(": ");
  return colon == std::string_view::npos ? text : text.substr(colon + 2);
}

bool read_request(const std::string& body, Revision& out) {
  const nlohmann::json request = nlohmann::json::parse(body, nullptr, false);
  if (request.is_null()) return true;
  if (!request.is_object()) return false;
  const auto revision = request.find("revision");
  if (revision == request.end() || revision->is_null()) return true;
  if (!revision->is_number_integer()) return false;
  out = revision->get<Revision>();
  return true;
}

// Fields that are zero are left out, as Go does.
std::string encode(const model::HashReply& reply) {
  nlohmann::ordered_json out;
  out["header"] = nlohmann::ordered_json::object();
  if (reply.revision != 0) out["header"]["revision"] = reply.revision;
  if (reply.hash != 0) out["hash"] = reply.hash;
  if (reply.compact_revision != 0) out["compact_revision"] = reply.compact_revision;
  if (reply.hash_revision != 0) out["hash_revision"] = reply.hash_revision;
  return out.dump();
}

template <class Int>
Int number(const nlohmann::json& object, const char* name) {
  if (!object.is_object()) return 0;
  const auto found = object.find(name);
  return found == object.end() || !found->is_number_integer() ? 0 : found->get<Int>();
}

PeerHash read_answer(const base::HttpResult& result) {
  PeerHash out;
  out.error = Error::kTimeout;
  const std::string& body = result.response.body;
  if (!result.error.empty()) return out;
  for (Error error : {Error::kCompacted, Error::kFutureRev}) {
    if (result.response.status == 400 && body.find(page_text(error)) != std::string::npos) {
      out.error = error;
    }
  }
  if (result.response.status != 200) return out;
  const nlohmann::json answer = nlohmann::json::parse(body, nullptr, false);
  if (!answer.is_object() || !answer.contains("header")) return out;
  out.error = Error::kNone;
  out.revision = number<Revision>(answer["header"], "revision");
  out.hash = number<uint32_t>(answer, "hash");
  out.compact_revision = number<Revision>(answer, "compact_revision");
  out.hash_revision = number<Revision>(answer, "hash_revision");
  out.auth_summary = base::header(result.response.headers, kAuthSummary);
  return out;
}

}  // namespace

std::string auth_summary(model::Store& store) {
  const auto rules = store.auth_rules();
  return std::string(rules->enabled() ? "enabled" : "disabled") + " at auth revision " +
         std::to_string(rules->revision());
}

base::HttpHandler hash_page(model::Store& store, model::Cluster& cluster,
                            base::HttpHandler others) {
  return [&store, &cluster, others = std::move(others)](base::HttpRequest request, auto respond) {
    if (request.path != kPath) return others(std::move(request), std::move(respond));
    if (request.method != "GET") return respond(base::method_not_allowed("GET"));
    const std::string id = base::hex_id(cluster.cluster_id().value());
    const std::string_view theirs = base::header(request.headers, kCluster);
    if (!theirs.empty() && theirs != id) {
      return respond(peer::text_response(412, "cluster ID mismatch"));
    }
    Revision revision = 0;
    if (!read_request(request.body, revision)) {
      return respond(peer::text_response(400, "error unmarshalling request"));
    }
    const base::Metadata headers = {
        {"content-type", "application/json"}, {kCluster, id}, {kAuthSummary, auth_summary(store)}};
    store.hash_kv(revision, [headers, respond = std::move(respond)](const model::HashReply& reply) {
      if (reply.error != Error::kNone) {
        return respond(peer::text_response(400, page_text(reply.error)));
      }
      respond({200, headers, encode(reply)});
    });
  };
}

void ask_for_hashes(const peer::Client& client, const std::vector<model::Member>& members,
                    const HashQuestion& question, base::Done<std::vector<MemberHash>> done) {
  std::vector<base::Done<MemberHash>> each =
      base::gather<MemberHash>(members.size(), std::move(done));
  for (size_t i = 0; i < members.size(); ++i) {
    peer::Request out;
    out.path = kPath;
    out.headers = {{"content-type", "application/json"},
                   {kCluster, base::hex_id(question.cluster.value())}};
    out.body = "{\"revision\":" + std::to_string(question.revision) + "}";
    out.timeout = question.patience;
    peer::request_with_failover(
        client, members[i].peer_urls, std::move(out),
        [member = members[i], answer = std::move(each[i])](const base::HttpResult& result) mutable {
          std::move(answer)({std::move(member), read_answer(result)});
        });
  }
}

}  // namespace keelson::cluster
