#include "raft/peer/responses.h"

#include <utility>

#include "api/base/bytes.h"
#include "api/base/etcd_version.h"

namespace keelson::peer {

base::HttpResponse text_response(int status, std::string_view text) {
  return base::text_response(status, std::string(text) + "\n");
}

void send_response(base::HttpAnswer& responder, ClusterId cluster, int status,
                   std::string_view text) {
  base::HttpResponse response =
      text.empty() ? base::HttpResponse{status, {}, ""} : text_response(status, text);
  response.headers.emplace_back("x-etcd-cluster-id", base::hex_id(cluster.value()));
  // Without this header, etcd ignores why a stream was rejected, even for "removed member".
  response.headers.emplace_back("x-server-version", base::kEtcdVersion);
  responder.respond(std::move(response));
  responder.finish();
}

}  // namespace keelson::peer
