#include "shim/transport/tls/client_origin.h"

#include <netdb.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "api/base/socket_address.h"
#include "api/base/url.h"
#include "shim/transport/io/reverse_lookup.h"
#include "shim/transport/tls/host_names.h"

namespace keelson::transport {

namespace {

// More at once are not members of a cluster.
constexpr size_t kMostWaitingChecks = 256;

struct Places {
  bool addresses = false;
  std::vector<std::string> names;
};

Places places_of(const X509* certificate) {
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> all(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
      &GENERAL_NAMES_free);
  Places out;
  for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(all.get(), i);
    out.addresses = out.addresses || name->type == GEN_IPADD;
    if (name->type != GEN_DNS) continue;
    const auto* text = reinterpret_cast<const char*>(ASN1_STRING_get0_data(name->d.dNSName));
    out.names.emplace_back(text, static_cast<size_t>(ASN1_STRING_length(name->d.dNSName)));
  }
  return out;
}

// "" if it has none.
std::string first_name_of(const base::SocketAddress& address) {
  char text[NI_MAXHOST] = "";
  const int code = getnameinfo(reinterpret_cast<const sockaddr*>(&address.bytes), address.size,
                               text, sizeof text, nullptr, 0, NI_NAMEREQD);
  return code == 0 ? text : "";
}

// The names of the address, then the addresses of the names.
bool is_there(const std::string& address, const std::vector<std::string>& names) {
  const auto own = base::look_up_host(address, 0, base::HostForm::kNumber);
  const std::string first = own.ok() ? first_name_of(own->front()) : "";
  const auto matches = [&](const std::string& host) {
    return std::ranges::any_of(names, [&](std::string_view name) {
      return name.starts_with("*.") ? host.ends_with(name.substr(1)) : host == name;
    });
  };
  // An address without a first name has no others, so a DNS timeout is not paid twice.
  if (!first.empty() && (matches(first) || std::ranges::any_of(reverse_lookup(address), matches))) {
    return true;
  }
  return std::ranges::any_of(names, [&](const std::string& name) {
    if (name.starts_with("*.")) return false;
    const auto found = base::look_up_host(name);
    return found.ok() && std::ranges::count(*found, address, &base::SocketAddress::host) != 0;
  });
}

std::string refusal(const std::string& address, const std::vector<std::string>& names) {
  std::string list;
  for (const std::string& name : names) list += (list.empty() ? "\"" : " \"") + name + "\"";
  return "tls: \"" + address + "\" does not match any of DNSNames [" + list + "]";
}

}  // namespace

ClientOrigins::ClientOrigins(base::Threads& threads, const base::Clock& clock)
    : lookups_(threads, clock, {.name = "origins", .max_queued = kMostWaitingChecks}) {}

std::optional<std::string> ClientOrigins::check(const X509* certificate, const std::string& peer,
                                                Verdict later) {
  Places places = places_of(certificate);
  const std::string address(base::split_host_port(peer).value_or(base::HostPort{peer, ""}).host);
  if (!places.addresses && places.names.empty()) return "";
  if (places.addresses && is_for_host(certificate, address)) return "";
  if (places.names.empty()) return "x509: certificate is not valid for " + address;
  const bool is_queued = lookups_.post(
      [address, names = std::move(places.names), later = std::move(later)](base::JobStatus status) {
        if (status != base::JobStatus::kRun) return;
        later(is_there(address, names) ? "" : refusal(address, names));
      });
  if (!is_queued) return "too many pending DNS lookups";
  return std::nullopt;
}

}  // namespace keelson::transport
