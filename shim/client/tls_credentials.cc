#include "shim/client/tls_credentials.h"

#include <dlfcn.h>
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
X509* placeholder_root() {
  static X509* const root = [] {
    const Owned<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), EVP_PKEY_free);
    X509* made = X509_new();
    ASN1_TIME_set(X509_getm_notBefore(made), 0);
    ASN1_TIME_set(X509_getm_notAfter(made), 0);
    KEELSON_CHECK(
        X509_set_pubkey(made, key.get()) == 1 && X509_sign(made, key.get(), EVP_sha256()) > 0,
        "OpenSSL signs a certificate");
    return made;
  }();
  return root;
}

// Only the contexts that gRPC builds from these credentials have the placeholder as their root.
bool is_grpc_session(const SSL* ssl) {
  X509_STORE* store = SSL_CTX_get_cert_store(SSL_get_SSL_CTX(ssl));
  X509_STORE_lock(store);
  const X509* first =
      X509_OBJECT_get0_X509(sk_X509_OBJECT_value(X509_STORE_get0_objects(store), 0));
  const bool found =
      first != nullptr && ASN1_STRING_cmp(X509_get0_pubkey_bitstr(first),
                                          X509_get0_pubkey_bitstr(placeholder_root())) == 0;
  X509_STORE_unlock(store);
  return found;
}

// The first list that OpenSSL accepts is offered.
constexpr const char* kKeyExchanges[] = {
    "DEFAULT",                        // since OpenSSL 3.5, where it begins with X25519MLKEM768
    "P-256:X25519:P-384:P-521:X448",  // before that
    "P-256:P-384:P-521",              // a FIPS provider may have no others
};

// gRPC offers only P-256 and AES-GCM, which on TLS 1.2 also rules out P-384 certificates on either
// side, and it does not expose its sessions.
void offer_default_algorithms(SSL* ssl) {
  for (const char* groups : kKeyExchanges) {
    if (SSL_set1_groups_list(ssl, groups) == 1) break;
  }
  const Owned<SSL_CTX> defaults(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);  // by openssl.cnf
  const STACK_OF(SSL_CIPHER)* suites = SSL_CTX_get_ciphers(defaults.get());
  std::string names;
  for (int i = 0; i < sk_SSL_CIPHER_num(suites); ++i)
    names.append(SSL_CIPHER_get_name(sk_SSL_CIPHER_value(suites, i))).append(":");
  SSL_set_cipher_list(ssl, names.c_str());
  ERR_clear_error();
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
  if (!files.cert_file.empty() && files.key_file.empty()) {
    return absl::InvalidArgumentError("no key file was given for the certificate " +
                                      files.cert_file);
  }
  std::string error;
  transport::SslContext context =
      transport::make_client_context({files.ca_file, files.cert_file, files.key_file}, error);
  if (context == nullptr) return absl::InvalidArgumentError(error);

  const std::string root = write_pem([](BIO* out) { PEM_write_bio_X509(out, placeholder_root()); });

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
      std::make_shared<tls::StaticDataCertificateProvider>(root, identities));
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

void before_handshake(SSL* ssl) {
  if (is_grpc_session(ssl)) offer_default_algorithms(ssl);
}

}  // namespace keelson::client

// Takes the place of OpenSSL's function, which gRPC calls just before each handshake. OpenSSL has
// no callback for this: since 3.2, that of SSL_new() runs before the session is set up. It is weak
// for the static server, in which shim/static does the same.
extern "C" [[gnu::weak]] void SSL_set_connect_state(SSL* ssl) {
  static auto* const original =
      reinterpret_cast<void (*)(SSL*)>(dlsym(RTLD_NEXT, "SSL_set_connect_state"));
  KEELSON_CHECK(original != nullptr, "OpenSSL is a shared library");
  original(ssl);
  keelson::client::before_handshake(ssl);
}
