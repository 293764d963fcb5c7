// The gateway over WebSocket (RFC 6455), with the conventions of etcd's grpc-websocket-proxy.
#pragma once

#include <memory>
#include <string>

#include "api/base/digest.h"
#include "api/base/http_stream.h"
#include "shim/gateway/framing.h"

namespace keelson::gateway {

bool is_websocket_upgrade(const base::HttpRequest& request);

// The response to an upgrade request: status 101, or an error.
base::HttpResponse websocket_handshake(const base::HttpRequest& request, base::Digests& digests);

// The auth token from the cookie "token", or else from the subprotocols "Bearer, TOKEN"; or "".
std::string websocket_token(const base::HttpRequest& request);

// For use after the handshake. Responds to pings, and finishes `http` when the client closes or
// violates the protocol. `http` outlives the result.
std::unique_ptr<Framing> make_websocket_framing(base::HttpAnswer& http);

}  // namespace keelson::gateway
