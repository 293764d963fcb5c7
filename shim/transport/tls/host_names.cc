#include "shim/transport/tls/host_names.h"

#include <arpa/inet.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <memory>
#include <optional>

#include "api/base/text.h"

namespace keelson::transport {
namespace {

bool is_label(std::string_view text) {
  return !text.empty() && text[0] != '-' && std::all_of(text.begin(), text.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_';
  });
}

bool is_name(std::string_view text) {
  for (size_t dot; (dot = text.find('.')) != text.npos; text.remove_prefix(dot + 1))
    if (!is_label(text.substr(0, dot))) return false;
  return is_label(text);
}

// An address as IPv6 has it: IPv4 ones are mapped.
using Address = std::array<unsigned char, 16>;

Address mapped(const unsigned char* v4) {
  Address out{};
  out[10] = out[11] = 0xff;
  std::memcpy(out.data() + 12, v4, 4);
  return out;
}

std::optional<Address> address_of(std::string host) {
  if (host.size() >= 3 && host.front() == '[' && host.back() == ']')
    host = host.substr(1, host.size() - 2);
  Address out{};
  if (inet_pton(AF_INET6, host.c_str(), out.data()) == 1) return out;
  unsigned char v4[4];
  if (inet_pton(AF_INET, host.c_str(), v4) == 1) return mapped(v4);
  return std::nullopt;
}

bool is_address(const ASN1_OCTET_STRING* text, const Address& address) {
  const unsigned char* bytes = ASN1_STRING_get0_data(text);
  const int size = ASN1_STRING_length(text);
  if (size == 4) return mapped(bytes) == address;
  return size == 16 && std::equal(address.begin(), address.end(), bytes);
}

bool is_name_of(const ASN1_IA5STRING* text, std::string_view host) {
  const auto* bytes = reinterpret_cast<const char*>(ASN1_STRING_get0_data(text));
  return name_matches({bytes, static_cast<size_t>(ASN1_STRING_length(text))}, host);
}

}  // namespace

bool name_matches(std::string_view pattern, std::string_view host) {
  const std::string_view name = host.ends_with('.') ? host.substr(0, host.size() - 1) : host;
  const bool any_first = pattern.starts_with("*.");
  const std::string_view rest = any_first ? pattern.substr(2) : pattern;
  // What is no host name matches itself only.
  if (!is_name(name) || !is_name(rest))
    return !host.empty() && host != "." && base::equal_ignoring_case(pattern, host);
  if (!any_first) return base::equal_ignoring_case(pattern, name);
  const size_t dot = name.find('.');
  return dot != name.npos && base::equal_ignoring_case(rest, name.substr(dot + 1));
}

bool is_for_host(const X509* certificate, const std::string& host) {
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
      &GENERAL_NAMES_free);
  const std::optional<Address> address = address_of(host);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i);
    if (address && name->type == GEN_IPADD && is_address(name->d.iPAddress, *address)) return true;
    if (!address && name->type == GEN_DNS && is_name_of(name->d.dNSName, host)) return true;
  }
  return false;
}

}  // namespace keelson::transport
