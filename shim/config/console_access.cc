#include "shim/config/console_access.h"

#include <algorithm>

namespace keelson::config {

bool demands_certificate(const Url& url, const ClientTls& tls) {
  return url.tls() && (tls.client_cert_auth || !tls.trusted_ca_file.empty());
}

bool is_local(const Url& url) {
  return url.socket_file() || is_loopback_host(url.host);
}

namespace {

bool has_open_url(const std::vector<Url>& urls, const ClientTls& tls) {
  return std::ranges::any_of(
      urls, [&](const Url& url) { return !url.socket_file() && !demands_certificate(url, tls); });
}

}  // namespace

bool client_port_is_open(const Config& config) {
  return has_open_url(config.listen_client, config.tls);
}

bool metrics_port_admits_more(const Config& config) {
  return !client_port_is_open(config) && has_open_url(config.listen_metrics, config.tls);
}

absl::Status check_console_urls(const Config& config) {
  for (const Url& url : config.listen_console) {
    if (url.socket_file() || demands_certificate(url, config.tls)) continue;
    const std::string flag = "--listen-console-urls " + url.text;
    if (!client_port_is_open(config)) {
      return absl::InvalidArgumentError(
          flag +
          " would admit users whom the client port keeps out; use https with --trusted-ca-file, "
          "or a Unix socket such as unix:///run/keelson/console.sock");
    }
    // Such a listener could take neither a certificate nor a password.
    if (!url.tls() && !is_local(url)) {
      return absl::InvalidArgumentError(
          flag +
          " is neither on loopback nor https; bind it to 127.0.0.1 and forward the port, or use "
          "https with --trusted-ca-file or with auth enabled");
    }
  }
  return absl::OkStatus();
}

}  // namespace keelson::config
