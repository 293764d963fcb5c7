// What the static server takes from its host, and what not. It must load no shared object, which
// would bring a second C library into the process and crash it.
#include <nss.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include "api/base/check.h"
#include "shim/client/tls_credentials.h"

namespace {

// Before the libraries' constructors, and before the first thread.
[[gnu::constructor(101)]] void ignore_host_plugins() {
  // These sources are built into glibc. /etc/nsswitch.conf can name modules, such as myhostname.
  KEELSON_CHECK(__nss_configure_lookup("hosts", "files dns") == 0, "glibc knows this database");
  for (const char* database : {"passwd", "group", "services", "protocols", "networks"})
    KEELSON_CHECK(__nss_configure_lookup(database, "files") == 0, "glibc knows this database");
  // openssl.cnf can name providers and engines. The first call decides for all libraries.
  KEELSON_CHECK(OPENSSL_init_ssl(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr) == 1, "OpenSSL starts");
}

const char* find_ca_bundle() {
  constexpr const char* kDebian = "/etc/ssl/certs/ca-certificates.crt";
  for (const char* path : {kDebian,
                           "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Red Hat
                           "/etc/pki/tls/certs/ca-bundle.crt",                   // its older name
                           "/etc/ssl/ca-bundle.pem",                             // SUSE
                           "/etc/ssl/cert.pem"}) {                               // Alpine
    if (access(path, R_OK) == 0) return path;
  }
  return kDebian;
}

}  // namespace

extern "C" {

void* __wrap_dlopen(const char*, int) {
  return nullptr;
}

// MariaDB's connector reports this after the name of the login method. MySQL asks an unknown user
// for a random one.
const char* __wrap_dlerror() {
  return "the static keelson loads no plugins; check the user name, or use another login method, "
         "the Debian package or the image";
}

// The roots of every TLS client here, unless SSL_CERT_FILE and SSL_CERT_DIR name others. Debian's
// OpenSSL would look in /usr/lib/ssl, which other systems lack.
const char* __wrap_X509_get_default_cert_file() {
  static const char* const kBundle = find_ca_bundle();
  return kBundle;
}

const char* __wrap_X509_get_default_cert_dir() {
  return "/etc/ssl/certs:/etc/pki/tls/certs";
}

void __real_SSL_set_connect_state(SSL* ssl);

void __wrap_SSL_set_connect_state(SSL* ssl) {
  __real_SSL_set_connect_state(ssl);
  keelson::client::before_handshake(ssl);
}
}
