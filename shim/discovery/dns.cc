#include "shim/discovery/dns.h"

#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <netdb.h>
#include <netinet/in.h>
#include <resolv.h>

#include <algorithm>
#include <utility>

#include "api/base/socket_address.h"
#include "api/base/status.h"
#include "api/base/url.h"

#undef DELETE  // of <arpa/nameser.h>. Sources that are merged with this one use
               // mvccpb::Event::DELETE.

namespace keelson::discovery {

namespace {

absl::Status lookup_error(const std::string& name, const char* cause) {
  return absl::UnavailableError("lookup " + name + ": " + cause);
}

// The state of a resolver of our own: that of the process belongs to everybody.
class ResolverState {
 public:
  explicit ResolverState(uint16_t local_server) : ready_(res_ninit(&state_) == 0) {
    if (local_server == 0) return;
    sockaddr_in& server = state_.nsaddr_list[0];
    server = {};
    server.sin_family = AF_INET;
    server.sin_port = htons(local_server);
    server.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    state_.nscount = 1;
  }
  ~ResolverState() {
    if (ready_) res_nclose(&state_);
  }
  ResolverState(const ResolverState&) = delete;
  ResolverState& operator=(const ResolverState&) = delete;

  // Asks as for any host, with the suffixes of the system's configuration.
  absl::Status ask(const std::string& name, std::vector<unsigned char>& answer) {
    if (!ready_) return lookup_error(name, "cannot initialize the system's DNS resolver");
    answer.resize(NS_MAXMSG);
    const int size = res_nsearch(&state_, name.c_str(), ns_c_in, ns_t_srv, answer.data(),
                                 static_cast<int>(answer.size()));
    answer.resize(static_cast<size_t>(std::max(size, 0)));
    if (size >= 0) return absl::OkStatus();
    const bool unknown = state_.res_h_errno == HOST_NOT_FOUND || state_.res_h_errno == NO_DATA;
    return lookup_error(name, unknown ? "no such host" : "no response from the DNS server");
  }

 private:
  struct __res_state state_ = {};
  const bool ready_;
};

struct Ranked {
  uint16_t priority = 0;
  Service service;
};

bool read_record(const ns_msg& message, const ns_rr& record, Ranked& out) {
  constexpr size_t kHead = 6;  // priority, weight, port
  if (ns_rr_type(record) != ns_t_srv || ns_rr_rdlen(record) <= kHead) return false;
  const unsigned char* data = ns_rr_rdata(record);
  char host[NS_MAXDNAME];
  if (dn_expand(ns_msg_base(message), ns_msg_end(message), data + kHead, host, sizeof host) < 0)
    return false;
  out.priority = static_cast<uint16_t>(ns_get16(data));
  out.service = {host, static_cast<uint16_t>(ns_get16(data + 4))};
  return true;
}

}  // namespace

absl::StatusOr<std::vector<Service>> find_services(const std::string& name, uint16_t local_server) {
  std::vector<unsigned char> answer;
  KEELSON_RETURN_IF_ERROR(ResolverState(local_server).ask(name, answer));
  ns_msg message;
  if (ns_initparse(answer.data(), static_cast<int>(answer.size()), &message) != 0)
    return lookup_error(name, "malformed DNS response");
  std::vector<Ranked> found;
  for (int i = 0; i < ns_msg_count(message, ns_s_an); ++i) {
    ns_rr record;
    Ranked one;
    if (ns_parserr(&message, ns_s_an, i, &record) == 0 && read_record(message, record, one))
      found.push_back(std::move(one));
  }
  std::ranges::stable_sort(found, {}, &Ranked::priority);
  if (found.empty()) return lookup_error(name, "no such host");
  std::vector<Service> out;
  for (Ranked& each : found) out.push_back(std::move(each.service));
  return out;
}

absl::StatusOr<std::string> find_address(const std::string& host, uint16_t port) {
  const auto found = base::look_up_host(host);
  if (!found.ok()) return base::with_context("lookup " + host, found.status());
  return base::join_host_port(base::preferred_address(*found).host(), port);
}

}  // namespace keelson::discovery
