#include "shim/transport/tls/client_tls.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <utility>

#include "api/base/check.h"
#include "shim/transport/tls/client_certificate.h"
#include "shim/transport/tls/tls_context.h"
#include "shim/transport/tls/tls_session.h"

namespace keelson::transport {
namespace {

// What Go asks of a server's certificates; that their issuers are CAs, in date and so on, is
// checked before.
int verify(int ok, X509_STORE_CTX* store) {
  if (ok != 1 || X509_STORE_CTX_get_error_depth(store) != 0) return ok;
  if (!chain_is_for_servers(X509_STORE_CTX_get0_chain(store))) {
    X509_STORE_CTX_set_error(store, X509_V_ERR_INVALID_PURPOSE);
    return 0;
  }
  const auto* ssl =
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const auto* allowed = static_cast<AllowedNames*>(SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl)));
  if (allowed->allow(X509_STORE_CTX_get_current_cert(store))) return 1;
  X509_STORE_CTX_set_error(store, kNameNotAllowed);
  return 0;
}

SslContext unreadable(const std::string& file, std::string& error) {
  char text[256] = "";
  ERR_error_string_n(ERR_get_error(), text, sizeof text);
  ERR_clear_error();
  error = "cannot read " + file + ": " + text;
  return nullptr;
}

}  // namespace

void FreeSslContext::operator()(SSL_CTX* context) const {
  delete static_cast<AllowedNames*>(SSL_CTX_get_app_data(context));
  SSL_CTX_free(context);
}

SslContext make_client_context(const ClientTls& options, std::string& error) {
  SslContext made(SSL_CTX_new(TLS_client_method()));
  SSL_CTX* context = made.get();
  auto allowed = std::make_unique<AllowedNames>(
      AllowedNames{options.allowed_common_names, options.allowed_hostnames});
  SSL_CTX_set_app_data(context, allowed.release());
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_verify(context, options.verify ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, &verify);
  SSL_CTX_set_purpose(context, X509_PURPOSE_ANY);
  // Any certificate of the file is trusted, an intermediate authority's alone too.
  X509_STORE_set_flags(SSL_CTX_get_cert_store(context), X509_V_FLAG_PARTIAL_CHAIN);
  const std::string& trusted = options.ca_file;
  if ((trusted.empty() ? SSL_CTX_set_default_verify_paths(context)
                       : SSL_CTX_load_verify_locations(context, trusted.c_str(), nullptr)) != 1)
    return unreadable(trusted, error);
  if (options.cert_file.empty()) return made;
  if (SSL_CTX_use_certificate_chain_file(context, options.cert_file.c_str()) != 1)
    return unreadable(options.cert_file, error);
  if (SSL_CTX_use_PrivateKey_file(context, options.key_file.c_str(), SSL_FILETYPE_PEM) != 1)
    return unreadable(options.key_file, error);
  return made;
}

void expect_host(SSL* ssl, const std::string& host) {
  unsigned char ignored[16];
  const bool address = inet_pton(AF_INET, host.c_str(), ignored) == 1 ||
                       inet_pton(AF_INET6, host.c_str(), ignored) == 1;
  X509_VERIFY_PARAM* expected = SSL_get0_param(ssl);
  X509_VERIFY_PARAM_set_hostflags(expected, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  if (address) {
    X509_VERIFY_PARAM_set1_ip_asc(expected, host.c_str());
  } else {
    X509_VERIFY_PARAM_set1_host(expected, host.c_str(), host.size());
    SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
             const_cast<char*>(host.c_str()));
  }
}

std::string verify_server_chain(SSL_CTX* context, std::string_view pem, const std::string& host) {
  if (pem.empty()) return "the server sent no certificate";
  const std::unique_ptr<BIO, decltype(&BIO_free)> in(
      BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), &BIO_free);
  const auto free_chain = [](STACK_OF(X509) * all) { sk_X509_pop_free(all, X509_free); };
  const std::unique_ptr<STACK_OF(X509), decltype(free_chain)> chain(sk_X509_new_null(), free_chain);
  while (X509* next = PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr))
    sk_X509_push(chain.get(), next);

  // The session is never connected. It only carries the parameters, and the context for verify().
  const std::unique_ptr<SSL, decltype(&SSL_free)> ssl(SSL_new(context), &SSL_free);
  expect_host(ssl.get(), host);
  X509_VERIFY_PARAM* expected = SSL_get0_param(ssl.get());
  X509_VERIFY_PARAM_set_auth_level(expected, SSL_get_security_level(ssl.get()));
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> owner(X509_STORE_CTX_new(),
                                                                              &X509_STORE_CTX_free);
  X509_STORE_CTX* store = owner.get();
  const bool ready =
      X509_STORE_CTX_init(store, SSL_CTX_get_cert_store(context), sk_X509_value(chain.get(), 0),
                          chain.get()) == 1 &&
      X509_STORE_CTX_set_default(store, "ssl_server") == 1 &&
      X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(store), expected) == 1 &&
      X509_STORE_CTX_set_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx(), ssl.get()) == 1;
  X509_STORE_CTX_set_verify_cb(store, &verify);
  const bool trusted = ready && X509_verify_cert(store) == 1;
  ERR_clear_error();
  if (trusted) return "";
  const int error = X509_STORE_CTX_get_error(store);
  return verification_error_text(error == X509_V_OK ? X509_V_ERR_UNSPECIFIED : error);
}

std::shared_ptr<ClientTlsContext> ClientTlsContext::make(const ClientTls& options,
                                                         std::string& error) {
  std::shared_ptr<ClientTlsContext> made(new ClientTlsContext(options));
  made->stamps_ = made->stamps();
  // Parsing the system's authorities would be a third of a start, and most servers never need them.
  const bool has_files_to_check = !options.ca_file.empty() || !options.cert_file.empty();
  if (!has_files_to_check) return made;
  made->context_ = make_client_context(options, error);
  return made->context_ != nullptr ? made : nullptr;
}

std::string ClientTlsContext::stamps() const {
  return file_stamps({options_.ca_file, options_.cert_file, options_.key_file});
}

std::unique_ptr<TlsSession> ClientTlsContext::connect(const std::string& host) {
  std::lock_guard lock(mutex_);
  if (std::string fresh = stamps(); fresh != stamps_ || context_ == nullptr) {
    // While they are being replaced the old ones serve on.
    std::string error;
    if (SslContext context = make_client_context(options_, error)) {
      context_ = std::move(context);
      stamps_ = std::move(fresh);
    }
  }
  KEELSON_CHECK(context_ != nullptr, "a context without files can always be made");
  return std::make_unique<TlsSession>(context_.get(), context_,
                                      options_.server_name.empty() ? host : options_.server_name);
}

}  // namespace keelson::transport
