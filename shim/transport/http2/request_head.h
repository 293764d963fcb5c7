// The headers of an HTTP/2 request while they come in, and what a call keeps of them.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "shim/transport/io/inbox.h"
#include "shim/transport/service.h"

namespace keelson::transport {

// What calls of one connection with the same headers share; immutable.
struct CallInfo {
  Metadata metadata;
  Peer peer;
  std::shared_ptr<Inbox> inbox;
};

// One object per connection, used again for each request (the header blocks of a connection do not
// interleave). The list is bounded: what comes after the limit is dropped and too_large() is set.
class RequestHead {
 public:
  // Bytes of names and values plus 32 each, as SETTINGS_MAX_HEADER_LIST_SIZE counts (RFC
  // 9113 6.5.2). As many as etcd takes over TLS.
  static constexpr size_t kMaxBytes = 1 << 20;

  void reset();
  void add(std::string_view name, std::string_view value);

  bool too_large() const { return bytes_ > kMaxBytes; }
  size_t bytes() const { return bytes_; }  // of all fields, dropped ones too
  // Does the list keep the rules for requests (RFC 9113 8.2 and 8.3)? What is too large is not
  // looked at whole.
  bool well_formed();
  bool has_pseudo() const { return seen_ != 0; }
  std::string method, path, authority, content_type, timeout, encoding;
  int64_t content_length = -1;  // -1: not given
  bool has_timeout = false;
  int hosts = 0;  // of :authority and host

  // The headers but pseudo-headers and those that steer the transport. Binary values are decoded;
  // false when one cannot be, with grpc-go's text in `error`.
  bool metadata(Metadata& out, std::string& error) const;
  // The headers of a plain HTTP request, as HTTP/1.1 would give them.
  Metadata http_headers() const;
  // What a call keeps of the list takes about so many bytes.
  size_t cost() const { return path.size() + authority.size() + raw_.size() + 64 * fields_; }
  // The same list, undecoded, equal bytes for equal lists: the key under which CallInfo is shared.
  const std::string& raw() const { return raw_; }

 private:
  // The pseudo-headers of a request, as bits of `seen_`.
  enum Pseudo : uint8_t { kMethod = 1, kScheme = 2, kPath = 4, kAuthority = 8 };

  void add_pseudo(std::string_view name, std::string_view value);
  void see(Pseudo which);
  // True if the header is for the transport only.
  bool add_grpc(std::string_view name, std::string_view value);
  void add_content_length(std::string_view value);
  bool valid_fields() const;

  size_t bytes_ = 0;
  std::string raw_;    // name, NUL, value, NUL ...
  size_t fields_ = 0;  // of them
  uint8_t seen_ = 0;
  bool regular_seen_ = false, malformed_ = false;
  // What was found valid last: most requests of a connection have it again.
  std::string valid_path_, valid_authority_, valid_raw_;
  size_t valid_count_ = 0;
};

}  // namespace keelson::transport
