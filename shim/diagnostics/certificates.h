// The validity of the configured TLS files, for keelson_certificate_expiry_timestamp_seconds and
// `keelson doctor`. Times are seconds since the Unix epoch.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/base/file.h"
#include "api/base/metrics.h"
#include "api/base/mutex.h"

namespace keelson::diagnostics {

struct CertificateFile {
  std::string usage;  // such as "server" or "peer-ca"
  std::string file;
  std::string key_file = {};  // if set, it must match the first certificate
  bool is_ca = false;
  bool self_signed = false;  // the server generates it if it needs one, so it may be missing
  std::vector<std::string> hosts = {};  // the first certificate serves TLS under these names
};

struct Validity {
  std::string subject;                    // of the certificate that expires first
  int64_t not_before = 0, not_after = 0;  // of that certificate
  int64_t last_not_after = 0;             // of the one that expires last
  // Why a client would reject the first certificate, if the source has hosts.
  std::vector<std::string> missing_hosts = {};
  bool lacks_server_usage = false;
};

struct CertificateStatus {
  CertificateFile source;
  // From the last files that were usable, which a running server also keeps using.
  std::optional<Validity> validity = std::nullopt;
  std::string error = {};  // why the present files are not usable; "" if they are
};

// Reads one file. Blocks. Thread-safe.
CertificateStatus read_certificate(base::FileSystem& files, const CertificateFile& source);

// Thread-safe.
class CertificateMonitor {
 public:
  // Ignores sources without a file. `registry` must not be read after this object is destroyed.
  CertificateMonitor(const std::vector<CertificateFile>& sources, base::FileSystem& files,
                     base::Registry& registry);

  // Reads the files again and returns their status. Blocks, but parses only what has changed.
  std::vector<CertificateStatus> refresh();

 private:
  std::vector<base::Sample> samples() const;

  struct Watched {
    CertificateStatus status;
    size_t content_hash = 0;
  };

  base::FileSystem& files_;
  base::Mutex refresh_mutex_;  // held during file I/O, which a scrape must not wait for
  std::vector<Watched> watched_ ABSL_GUARDED_BY(refresh_mutex_);
  mutable base::Mutex mutex_;
  std::vector<CertificateStatus> published_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::diagnostics
