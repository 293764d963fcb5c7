#include "shim/discovery/srv.h"

#include <map>
#include <optional>
#include <utility>

#include "api/base/status.h"
#include "raft/peer/headers.h"
#include "shim/discovery/dns.h"

namespace keelson::discovery {

namespace {

struct OwnUrl {
  std::string text;
  bool tls = false;
};

class Search {
 public:
  Search(const SrvQuestion& question, base::Logger& logger)
      : question_(question), resolver_(logger, question.resolver) {}

  absl::Status find_self() {
    for (const std::string& url : question_.peer_urls) {
      const std::optional<base::HttpTarget> target = peer::parse_url(url);
      if (!target) return absl::InvalidArgumentError("invalid peer URL \"" + url + "\"");
      const absl::StatusOr<std::string> address = resolver_.address(target->host, target->port);
      if (!address.ok()) return address.status();
      own_[*address] = {url, target->tls};
    }
    return absl::OkStatus();
  }

  // Appends the members with TLS, or those without. Fails if there are none.
  absl::Status look(bool tls, std::vector<std::string>& members) {
    std::string service = tls ? "etcd-server-ssl" : "etcd-server";
    if (!question_.suffix.empty()) service += "-" + question_.suffix;
    const absl::StatusOr<std::vector<Service>> records =
        find_services("_" + service + "._tcp." + question_.domain, question_.local_server);
    absl::Status error = records.status();
    const size_t before = members.size();
    for (const Service& record : records.value_or(std::vector<Service>())) {
      const absl::StatusOr<std::string> address = resolver_.address(record.host, record.port);
      if (!address.ok()) {
        error = address.status();
        continue;
      }
      const std::string url =
          (tls ? "https://" : "http://") + record.host + ":" + std::to_string(record.port);
      const auto own = own_.find(*address);
      const std::string name = own != own_.end() ? question_.name : std::to_string(unnamed_++);
      if (own != own_.end() && own->second.tls != tls) {
        error = absl::FailedPreconditionError("bootstrap at " + url + " from DNS for " + service +
                                              " has scheme mismatch with expected peer " +
                                              own->second.text);
        continue;
      }
      members.push_back(name + "=" + url);
    }
    if (members.size() > before) return absl::OkStatus();
    return {error.code(),
            "error querying DNS SRV records for _" + service + " " + base::error_text(error)};
  }

 private:
  const SrvQuestion& question_;
  Resolver resolver_;
  std::map<std::string, OwnUrl> own_;  // by address
  int unnamed_ = 0;
};

}  // namespace

absl::StatusOr<std::string> cluster_by_srv(const SrvQuestion& question, base::Logger& logger) {
  Search search(question, logger);
  KEELSON_RETURN_IF_ERROR(search.find_self());
  std::vector<std::string> members;
  const absl::Status tls = search.look(true, members);
  const absl::Status plaintext = search.look(false, members);
  if (members.empty())
    return absl::UnavailableError(base::error_text(tls) + "\n" + base::error_text(plaintext));
  std::string out;
  bool found = false;
  for (const std::string& member : members) {
    KEELSON_LOG(logger, kInfo, "got bootstrap from DNS for etcd-server", {"node", member});
    out += (out.empty() ? "" : ",") + member;
    found = found || member.starts_with(question.name + "=");
  }
  if (found) return out;
  return absl::NotFoundError("cannot find local etcd member \"" + question.name +
                             "\" in SRV records");
}

}  // namespace keelson::discovery
