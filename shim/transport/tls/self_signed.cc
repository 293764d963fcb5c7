#include "shim/transport/tls/self_signed.h"

#include <arpa/inet.h>
#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <memory>
#include <string_view>

#include "api/base/check.h"
#include "api/base/replace_file.h"
#include "api/base/status.h"

namespace keelson::transport {
namespace {

// More than anybody needs, and a date that a certificate can have.
constexpr uint64_t kMostYears = 1000;
constexpr int64_t kYear = 365 * 24 * 3600;  // as etcd counts them

struct Free {
  void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  void operator()(X509* certificate) const { X509_free(certificate); }
  void operator()(BIO* bio) const { BIO_free(bio); }
  void operator()(BIGNUM* number) const { BN_free(number); }
  void operator()(GENERAL_NAMES* names) const { GENERAL_NAMES_free(names); }
};
template <class T>
using Owned = std::unique_ptr<T, Free>;

void extend(X509* certificate, int nid, const char* value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, certificate, certificate, nullptr, nullptr, 0);
  X509_EXTENSION* extension = X509V3_EXT_conf_nid(nullptr, &context, nid, value);
  KEELSON_CHECK(extension != nullptr, "the extension is well formed");
  X509_add_ext(certificate, extension, -1);
  X509_EXTENSION_free(extension);
}

void add_name(GENERAL_NAMES* names, const std::string& host) {
  GENERAL_NAME* name = GENERAL_NAME_new();
  if (ASN1_OCTET_STRING* address = a2i_IPADDRESS(host.c_str())) {
    GENERAL_NAME_set0_value(name, GEN_IPADD, address);
  } else {
    ASN1_IA5STRING* text = ASN1_IA5STRING_new();
    ASN1_STRING_set(text, host.data(), static_cast<int>(host.size()));
    GENERAL_NAME_set0_value(name, GEN_DNS, text);
  }
  sk_GENERAL_NAME_push(names, name);
}

void add_hosts(X509* certificate, const std::vector<std::string>& hosts) {
  const Owned<GENERAL_NAMES> names(GENERAL_NAMES_new());
  for (const std::string& host : hosts) add_name(names.get(), host);
  if (!hosts.empty())
    X509_add1_ext_i2d(certificate, NID_subject_alt_name, names.get(), 0, X509V3_ADD_DEFAULT);
  ERR_clear_error();  // of names that are no addresses
}

void set_serial(X509* certificate) {
  const Owned<BIGNUM> number(BN_new());
  BN_rand(number.get(), 127, BN_RAND_TOP_ANY, BN_RAND_BOTTOM_ANY);
  BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(certificate));
}

// etcd's, but for the curve: not every client knows P-521.
Owned<X509> sign(EVP_PKEY* key, const TlsOptions& options, int64_t now) {
  Owned<X509> certificate(X509_new());
  X509* at = certificate.get();
  const auto years = static_cast<int64_t>(std::min(options.self_signed_years, kMostYears));
  X509_set_version(at, 2);
  set_serial(at);
  X509_NAME_add_entry_by_txt(X509_get_subject_name(at), "O", MBSTRING_ASC,
                             reinterpret_cast<const unsigned char*>("etcd"), -1, -1, 0);
  X509_set_issuer_name(at, X509_get_subject_name(at));
  ASN1_TIME_set(X509_getm_notBefore(at), now);
  ASN1_TIME_set(X509_getm_notAfter(at), now + years * kYear);
  X509_set_pubkey(at, key);
  extend(at, NID_key_usage, "critical,digitalSignature,keyEncipherment,cRLSign");
  extend(at, NID_ext_key_usage, "serverAuth");
  extend(at, NID_basic_constraints, "critical,CA:TRUE");
  extend(at, NID_subject_key_identifier, "hash");
  add_hosts(at, options.self_signed_hosts);
  return X509_sign(at, key, EVP_sha256()) > 0 ? std::move(certificate) : nullptr;
}

std::string text_of(BIO* bio) {
  char* text = nullptr;
  const long size = BIO_get_mem_data(bio, &text);
  return {text, static_cast<size_t>(size)};
}

struct Pair {
  std::string cert_file, key_file;
};

std::string make_pair(const TlsOptions& options, const Pair& pair, int64_t now,
                      base::FileSystem& files) {
  const Owned<EVP_PKEY> key(EVP_EC_gen("P-256"));
  const Owned<X509> certificate = key ? sign(key.get(), options, now) : nullptr;
  const Owned<BIO> key_text(BIO_new(BIO_s_mem())), cert_text(BIO_new(BIO_s_mem()));
  if (certificate == nullptr || PEM_write_bio_X509(cert_text.get(), certificate.get()) != 1 ||
      PEM_write_bio_PrivateKey(key_text.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr) !=
          1)
    return "cannot generate a certificate";
  absl::Status error = base::make_folders(files, options.self_signed_dir);
  // Half of an older pair would not fit the new one, whenever the process ends.
  for (const std::string& old : {pair.cert_file, pair.key_file})
    if (error.ok() && files.exists(old)) error = files.remove(old);
  if (error.ok()) error = base::replace_file(files, pair.key_file, 0600, text_of(key_text.get()));
  if (error.ok()) error = base::replace_file(files, pair.cert_file, 0644, text_of(cert_text.get()));
  if (error.ok()) error = files.sync_dir(options.self_signed_dir);
  return base::error_text(error);
}

void warn_of_age(const std::string& file, int64_t now, base::Logger& logger) {
  const Owned<BIO> in(BIO_new_file(file.c_str(), "rb"));
  const Owned<X509> certificate(in ? PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr)
                                   : nullptr);
  ERR_clear_error();
  time_t at = now;
  if (certificate == nullptr || X509_cmp_time(X509_get0_notAfter(certificate.get()), &at) > 0)
    return;
  KEELSON_LOG(
      logger, kWarn,
      "the self-signed certificate has expired; delete it and restart to generate a new one",
      {"cert-file", file});
}

}  // namespace

std::string provide_self_signed(TlsOptions& options, base::FileSystem& files,
                                const base::Clock& clock, base::Logger& logger) {
  if (options.self_signed_dir.empty() || !options.cert_file.empty() || !options.key_file.empty())
    return "";
  if (options.self_signed_years == 0)
    return "selfSignedCertValidity is invalid,it should be greater than 0";
  const Pair pair{options.self_signed_dir + "/cert.pem", options.self_signed_dir + "/key.pem"};
  const int64_t now =
      std::chrono::duration_cast<std::chrono::seconds>(clock.wall().since_epoch).count();
  if (files.exists(pair.cert_file) && files.exists(pair.key_file)) {
    warn_of_age(pair.cert_file, now, logger);
  } else {
    if (std::string wrong = make_pair(options, pair, now, files); !wrong.empty())
      return "failed to get client self-signed certs: " + wrong;
    KEELSON_LOG(logger, kInfo, "automatically generate certificates", {"cert-file", pair.cert_file},
                {"key-file", pair.key_file});
  }
  options.cert_file = pair.cert_file;
  options.key_file = pair.key_file;
  return "";
}

}  // namespace keelson::transport
