// TLS for gRPC channels. gRPC does the handshake, but the server's certificate is verified here, by
// the rules of peer connections and of etcdctl. gRPC's own check rejects an intermediate CA as the
// trust anchor, and does not say why a certificate failed.
#pragma once

#include <grpcpp/security/credentials.h>
#include <openssl/types.h>

#include <memory>

#include "absl/status/statusor.h"
#include "shim/client/client_target.h"

namespace keelson::client {

// Reads the target's PEM files. InvalidArgument names a file that is unreadable, or a key that does
// not match the certificate. Thread-safe.
absl::StatusOr<std::shared_ptr<grpc::ChannelCredentials>> tls_credentials(const Target& target);

// Must follow every SSL_set_connect_state() of the process. Changes only the sessions of these
// credentials. Thread-safe.
void before_handshake(SSL* ssl);

}  // namespace keelson::client
