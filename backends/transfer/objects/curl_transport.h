// HTTP/1.1 with libcurl. Reuses connections and uses no signals. Transfers run on the calling
// thread; libcurl starts a short-lived thread to resolve a host name.
#pragma once

#include <memory>
#include <string>

#include "api/base/clock.h"
#include "backends/transfer/objects/http.h"

namespace keelson::objects {

// "" is the default: the system's certificates, and no proxy.
struct CurlOptions {
  std::string ca_file;
  std::string http_proxy;
  std::string https_proxy;
  std::string no_proxy;  // comma-separated hosts; loopback is always added
};

// Does no I/O. `clock` outlives the transport.
std::unique_ptr<HttpTransport> make_curl_transport(CurlOptions options, const base::Clock& clock);

}  // namespace keelson::objects
