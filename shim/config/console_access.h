// The console shows keys and values, so its listeners admit nobody whom the client port keeps out.
// A port for metrics may, and then shows no names. Pure.
#pragma once

#include "absl/status/status.h"
#include "shim/config/config.h"

namespace keelson::config {

// Whether the listener at `url` completes a handshake only with a verified client certificate.
bool demands_certificate(const Url& url, const ClientTls& tls);

// Whether only this machine can reach `url`.
bool is_local(const Url& url);

// Whether some client URL needs neither a certificate nor access to a socket's file.
bool client_port_is_open(const Config& config);

// Whether some URL of --listen-metrics-urls admits users whom the client port keeps out.
bool metrics_port_admits_more(const Config& config);

// InvalidArgument, with the remedy, for a URL of --listen-console-urls that would admit too much.
absl::Status check_console_urls(const Config& config);

}  // namespace keelson::config
