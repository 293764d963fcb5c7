#include "shim/diagnostics/certificates.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <memory>

#include "absl/cleanup/cleanup.h"
#include "absl/hash/hash.h"
#include "api/base/status.h"
#include "api/base/utf8.h"
#include "shim/transport/tls/host_names.h"

namespace keelson::diagnostics {

namespace {

constexpr uint64_t kMaxPemBytes = 16 << 20;

using Bio = std::unique_ptr<BIO, decltype(&BIO_free)>;
using Certificate = std::unique_ptr<X509, decltype(&X509_free)>;

// The contents of a source's files, or the reason why they could not be read.
struct PemFiles {
  PemFiles(base::FileSystem& files, const CertificateFile& source) {
    status = read(files, source.file, certificates);
    if (status.ok() && !source.key_file.empty()) status = read(files, source.key_file, key);
  }
  ~PemFiles() { OPENSSL_cleanse(key.data(), key.size()); }
  PemFiles(const PemFiles&) = delete;
  PemFiles& operator=(const PemFiles&) = delete;

  static absl::Status read(base::FileSystem& files, const std::string& path, std::string& out) {
    KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<base::File> file,
                             files.open(path, base::OpenMode::kRead, 0));
    KEELSON_ASSIGN_OR_RETURN(const uint64_t size, file->size());
    return file->read_at(0, std::min(size, kMaxPemBytes), out);
  }

  absl::Status status;
  std::string certificates, key;
};

Bio memory_bio(const std::string& text) {
  return {BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), &BIO_free};
}

// Without it, OpenSSL would prompt on the terminal for an encrypted key.
int no_passphrase(char*, int, int, void*) {
  return -1;
}

int64_t unix_seconds(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
}

std::string subject_of(const X509& certificate) {
  const Bio text(BIO_new(BIO_s_mem()), &BIO_free);
  X509_NAME_print_ex(text.get(), X509_get_subject_name(&certificate), 0, XN_FLAG_RFC2253);
  char buffer[256];
  const int size = BIO_read(text.get(), buffer, sizeof buffer);
  return {buffer, static_cast<size_t>(std::max(size, 0))};
}

bool key_matches(const X509& certificate, const std::string& pem) {
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      PEM_read_bio_PrivateKey(memory_bio(pem).get(), nullptr, no_passphrase, nullptr),
      &EVP_PKEY_free);
  return key != nullptr && X509_check_private_key(&certificate, key.get()) == 1;
}

void check_server_use(X509& certificate, const std::vector<std::string>& hosts, Validity& out) {
  for (const std::string& host : hosts) {
    if (!transport::is_for_host(&certificate, host)) out.missing_hosts.push_back(host);
  }
  // A certificate without the extension has all bits.
  const uint32_t usages = X509_get_extended_key_usage(&certificate);
  out.lacks_server_usage =
      !hosts.empty() && (usages & (XKU_SSL_SERVER | XKU_SGC | XKU_ANYEKU)) == 0;
}

absl::StatusOr<Validity> parse_validity(const PemFiles& pem, const CertificateFile& source) {
  KEELSON_RETURN_IF_ERROR(pem.status);
  const absl::Cleanup clear_errors = [] { ERR_clear_error(); };
  const Bio in = memory_bio(pem.certificates);
  std::optional<Validity> out;
  while (const Certificate each{PEM_read_bio_X509_AUX(in.get(), nullptr, no_passphrase, nullptr),
                                &X509_free}) {
    if (!out && !source.key_file.empty() && !key_matches(*each, pem.key)) {
      return absl::InvalidArgumentError(source.key_file + " is not the certificate's private key");
    }
    const int64_t not_after = unix_seconds(X509_get0_notAfter(each.get()));
    const int64_t last = out ? std::max(out->last_not_after, not_after) : not_after;
    const bool first = !out;
    if (first) check_server_use(*each, source.hosts, out.emplace());
    if (first || not_after < out->not_after) {
      out->subject = subject_of(*each);
      out->not_before = unix_seconds(X509_get0_notBefore(each.get()));
      out->not_after = not_after;
    }
    out->last_not_after = last;
  }
  if (!out) return absl::InvalidArgumentError("the file contains no PEM certificate");
  return *out;
}

void update_status(const PemFiles& pem, CertificateStatus& status) {
  const absl::StatusOr<Validity> validity = parse_validity(pem, status.source);
  status.error = base::error_text(validity.status());
  if (validity.ok()) status.validity = *validity;
}

}  // namespace

CertificateStatus read_certificate(base::FileSystem& files, const CertificateFile& source) {
  CertificateStatus status{source};
  update_status(PemFiles(files, source), status);
  return status;
}

CertificateMonitor::CertificateMonitor(const std::vector<CertificateFile>& sources,
                                       base::FileSystem& files, base::Registry& registry)
    : files_(files) {
  for (const CertificateFile& source : sources) {
    if (!source.file.empty()) watched_.push_back({{source}});
  }
  registry.computed_family("keelson_certificate_expiry_timestamp_seconds",
                           "When the first certificate in a TLS file expires, as Unix time.",
                           [this] { return samples(); });
}

std::vector<CertificateStatus> CertificateMonitor::refresh() {
  const base::Lock refresh_lock(refresh_mutex_);
  std::vector<CertificateStatus> out;
  for (auto& [status, content_hash] : watched_) {
    if (status.source.self_signed && !files_.exists(status.source.file)) continue;
    const PemFiles pem(files_, status.source);
    const size_t hash = absl::HashOf(pem.certificates, pem.key, pem.status.ToString());
    if (std::exchange(content_hash, hash) != hash) update_status(pem, status);
    out.push_back(status);
  }
  const base::Lock lock(mutex_);
  published_ = out;
  return out;
}

std::vector<base::Sample> CertificateMonitor::samples() const {
  const base::Lock lock(mutex_);
  std::vector<base::Sample> out;
  for (const CertificateStatus& each : published_) {
    if (!each.validity) continue;
    out.push_back({{{"file", base::printable(each.source.file)}, {"usage", each.source.usage}},
                   static_cast<double>(each.validity->not_after)});
  }
  return out;
}

}  // namespace keelson::diagnostics
