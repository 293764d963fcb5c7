#include "shim/transport/http2/request_head.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "shim/transport/grpc/grpc_wire.h"

namespace keelson::transport {
namespace {

// A lower-case token (RFC 9110 5.6.2).
bool valid_name(std::string_view name) {
  constexpr std::string_view kPunctuation = "!#$%&'*+.^_`|~";
  for (const char c : name) {
    const bool common = (c >= 'a' && c <= 'z') || c == '-' || (c >= '0' && c <= '9');
    if (!common && kPunctuation.find(c) == std::string_view::npos) return false;
  }
  return !name.empty();
}

// No control character except tab (RFC 9110 5.5).
bool valid_value(std::string_view value) {
  return std::ranges::all_of(
      value, [](char c) { return static_cast<uint8_t>(c) >= ' ' ? c != 0x7f : c == '\t'; });
}

// Headers that speak of an HTTP/1.1 connection make a request malformed (RFC 9113 8.2.2).
bool is_of_http1(std::string_view name) {
  return name == "connection" || name == "keep-alive" || name == "proxy-connection" ||
         name == "transfer-encoding" || name == "upgrade";
}

// Takes one field off the front of RequestHead's raw list.
std::pair<std::string_view, std::string_view> next_field(std::string_view& rest) {
  const size_t name_end = rest.find('\0');
  const size_t value_end = rest.find('\0', name_end + 1);
  const std::pair field(rest.substr(0, name_end),
                        rest.substr(name_end + 1, value_end - name_end - 1));
  rest.remove_prefix(value_end + 1);
  return field;
}

}  // namespace

void RequestHead::reset() {
  method.clear();
  path.clear();
  authority.clear();
  content_type.clear();
  timeout.clear();
  encoding.clear();
  content_length = -1;
  has_timeout = false;
  hosts = 0;
  bytes_ = 0;
  raw_.clear();
  fields_ = 0;
  seen_ = 0;
  regular_seen_ = malformed_ = false;
}

void RequestHead::see(Pseudo which) {
  malformed_ = malformed_ || regular_seen_ || (seen_ & which) != 0;
  seen_ |= which;
}

void RequestHead::add_pseudo(std::string_view name, std::string_view value) {
  if (name == ":path") {
    see(kPath);
    path.assign(value);
  } else if (name == ":method") {
    see(kMethod);
    method.assign(value);
  } else if (name == ":scheme") {
    see(kScheme);
  } else if (name == ":authority") {
    see(kAuthority);
    authority.assign(value);
    ++hosts;
  } else {
    seen_ |= kAuthority;
    malformed_ = true;
  }
}

bool RequestHead::add_grpc(std::string_view name, std::string_view value) {
  if (name == "grpc-timeout") {
    timeout.assign(value);
    has_timeout = true;
    return true;
  }
  if (name == "grpc-encoding") {
    encoding.assign(value);
    return true;
  }
  return name == "grpc-message-type" || name == "grpc-message" || name == "grpc-status";
}

void RequestHead::add_content_length(std::string_view value) {
  const auto [end, error] =
      std::from_chars(value.data(), value.data() + value.size(), content_length);
  malformed_ = malformed_ || error != std::errc() || end != value.data() + value.size() ||
               content_length < 0;
}

void RequestHead::add(std::string_view name, std::string_view value) {
  bytes_ += name.size() + value.size() + 32;
  if (too_large()) return;
  if (name.starts_with(':')) return add_pseudo(name, value);
  regular_seen_ = true;
  switch (name.empty() ? '\0' : name[0]) {
    case 'g':
      if (name.starts_with("grpc-") && add_grpc(name, value)) return;
      break;
    case 't':
      if (name == "te") {
        malformed_ = malformed_ || value != "trailers";
        return;
      }
      break;
    case 'c':
      if (name == "content-type") content_type.assign(value);
      if (name == "content-length") add_content_length(value);
      break;
    case 'h':
      if (name == "host") {
        ++hosts;
        if (authority.empty()) authority.assign(value);
        return;
      }
      break;
    default:
      break;
  }
  ++fields_;
  raw_.append(name);
  raw_.push_back('\0');
  raw_.append(value);
  raw_.push_back('\0');
}

bool RequestHead::well_formed() {
  constexpr uint8_t kNeeded = kMethod | kScheme | kPath;
  if (malformed_ || (seen_ & kNeeded) != kNeeded || path.empty()) return false;
  if (path != valid_path_) {
    if (!valid_value(path)) return false;
    valid_path_ = path;
  }
  if (authority != valid_authority_) {
    if (!valid_value(authority)) return false;
    valid_authority_ = authority;
  }
  if (fields_ == valid_count_ && raw_ == valid_raw_) return true;
  if (!valid_fields()) return false;
  valid_raw_ = raw_;
  valid_count_ = fields_;
  return true;
}

bool RequestHead::valid_fields() const {
  // A NUL within a field would make it look like more of them, or like half a one.
  if (std::count(raw_.begin(), raw_.end(), '\0') != static_cast<std::ptrdiff_t>(2 * fields_))
    return false;
  std::string_view rest = raw_;
  while (!rest.empty()) {
    const auto [name, value] = next_field(rest);
    if (!valid_name(name) || !valid_value(value) || is_of_http1(name)) return false;
  }
  return true;
}

Metadata RequestHead::http_headers() const {
  Metadata out;
  for (std::string_view rest = raw_; !rest.empty();) {
    const auto [name, value] = next_field(rest);
    out.emplace_back(name, value);
  }
  if (has_timeout) out.emplace_back("grpc-timeout", timeout);
  out.emplace_back("host", authority);
  return out;
}

bool RequestHead::metadata(Metadata& out, std::string& error) const {
  out.reserve(out.size() + fields_);
  std::string_view rest = raw_;
  while (!rest.empty()) {
    const auto [name, value] = next_field(rest);
    if (!name.ends_with("-bin")) {
      out.emplace_back(name, value);
      continue;
    }
    std::optional<std::string> decoded = base64_decode(value);
    if (!decoded) {
      error = "malformed binary metadata " + go_quote(value) + " in header " + go_quote(name) +
              ": illegal base64 data";
      return false;
    }
    out.emplace_back(name, std::move(*decoded));
  }
  return true;
}

}  // namespace keelson::transport
