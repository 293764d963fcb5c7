#include "shim/client/tls_credentials.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "api/base/check.h"
#include "shim/transport/tls/client_tls.h"

namespace keelson::client {

namespace {

namespace tls = grpc::experimental;

template <class T>
using Owned = std::unique_ptr<T, void (*)(T*)>;

std::string write_pem(const std::function<void(BIO*)>& write) {
  const Owned<BIO> buffer(BIO_new(BIO_s_mem()), BIO_free_all);
  write(buffer.get());
  char* data = nullptr;
  const long size = BIO_ctrl(buffer.get(), BIO_CTRL_INFO, 0, &data);
  return {data, static_cast<size_t>(size)};
}

// gRPC needs a root certificate even when it verifies nothing, and the system may have none. This
// one has expired, and its key is discarded.
std::string placeholder_root() {
  const Owned<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), EVP_PKEY_free);
  const Owned<X509> root(X509_new(), X509_free);
  ASN1_TIME_set(X509_getm_notBefore(root.get()), 0);
  ASN1_TIME_set(X509_getm_notAfter(root.get()), 0);
  KEELSON_CHECK(X509_set_pubkey(root.get(), key.get()) == 1 &&
                    X509_sign(root.get(), key.get(), EVP_sha256()) > 0,
                "OpenSSL signs a certificate");
  return write_pem([&](BIO* out) { PEM_write_bio_X509(out, root.get()); });
}

// The client's key and chain. Like OpenSSL, this completes a lone certificate from the CA file.
tls::IdentityKeyCertPair identity_of(SSL_CTX* context) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, &chain);
  if (sk_X509_num(chain) <= 0) {
    SSL_CTX_build_cert_chain(context,
                             SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR | SSL_BUILD_CHAIN_FLAG_CLEAR_ERROR);
    SSL_CTX_get0_chain_certs(context, &chain);
  }
  tls::IdentityKeyCertPair identity;
  identity.private_key = write_pem([&](BIO* out) {
    PEM_write_bio_PrivateKey(out, SSL_CTX_get0_privatekey(context), nullptr, nullptr, 0, nullptr,
                             nullptr);
  });
  identity.certificate_chain = write_pem([&](BIO* out) {
    PEM_write_bio_X509(out, SSL_CTX_get0_certificate(context));
    for (int i = 0; i < sk_X509_num(chain); ++i) PEM_write_bio_X509(out, sk_X509_value(chain, i));
  });
  return identity;
}

// Runs after the handshake and before any request is sent.
class ServerVerifier final : public tls::ExternalCertificateVerifier {
 public:
  ServerVerifier(transport::SslContext context, std::string host)
      : context_(std::move(context)), host_(std::move(host)) {}

  bool Verify(tls::TlsCustomVerificationCheckRequest* request, std::function<void(grpc::Status)>,
              grpc::Status* status) override {
    const grpc::string_ref chain = request->peer_cert_full_chain();
    const std::string error =
        transport::verify_server_chain(context_.get(), {chain.data(), chain.size()}, host_);
    *status = error.empty() ? grpc::Status::OK : grpc::Status(grpc::UNAUTHENTICATED, error);
    return true;  // completed synchronously
  }
  void Cancel(tls::TlsCustomVerificationCheckRequest*) override {}

 private:
  const transport::SslContext context_;
  const std::string host_;
};

}  // namespace

absl::StatusOr<std::shared_ptr<grpc::ChannelCredentials>> tls_credentials(const Target& target) {
  const ClientFiles& files = target.files;
  std::string error;
  transport::SslContext context =
      transport::make_client_context({files.ca_file, files.cert_file, files.key_file}, error);
  if (context == nullptr) return absl::InvalidArgumentError(error);

  tls::TlsChannelCredentialsOptions options;
  std::vector<tls::IdentityKeyCertPair> identities;
  if (!files.cert_file.empty()) {
    if (SSL_CTX_check_private_key(context.get()) != 1) {
      ERR_clear_error();
      return absl::InvalidArgumentError("the key " + files.key_file +
                                        " does not match the certificate " + files.cert_file);
    }
    identities.push_back(identity_of(context.get()));
    options.watch_identity_key_cert_pairs();
  }
  options.set_certificate_provider(
      std::make_shared<tls::StaticDataCertificateProvider>(placeholder_root(), identities));
  options.watch_root_certs();
  options.set_verify_server_certs(false);
  options.set_check_call_host(false);
  if (target.verify) {
    options.set_certificate_verifier(tls::ExternalCertificateVerifier::Create<ServerVerifier>(
        std::move(context), target.server_name.empty() ? target.host : target.server_name));
  } else {
    options.set_certificate_verifier(std::make_shared<tls::NoOpCertificateVerifier>());
  }
  return tls::TlsCredentials(options);
}

}  // namespace keelson::client
