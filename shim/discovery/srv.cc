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

  std::string find_self() {
    for (const std::string& url : question_.peer_urls) {
      const std::optional<base::HttpTarget> target = peer::parse_url(url);
      if (!target) return "\"" + url + "\" is no peer URL";
      const absl::StatusOr<std::string> address = resolver_.address(target->host, target->port);
      if (!address.ok()) return base::error_text(address.status());
      own_[*address] = {url, target->tls};
    }
    return "";
  }

  // The members with TLS, or those without. "" or why there are none.
  std::string look(bool tls, std::vector<std::string>& members) {
    std::string service = tls ? "etcd-server-ssl" : "etcd-server";
    if (!question_.suffix.empty()) service += "-" + question_.suffix;
    std::vector<Service> records;
    std::string wrong =
        find_services("_" + service + "._tcp." + question_.domain, question_.local_server, records);
    const size_t before = members.size();
    for (const Service& record : records) {
      const absl::StatusOr<std::string> address = resolver_.address(record.host, record.port);
      if (!address.ok()) {
        wrong = base::error_text(address.status());
        continue;
      }
      const std::string url =
          (tls ? "https://" : "http://") + record.host + ":" + std::to_string(record.port);
      const auto own = own_.find(*address);
      const std::string name = own != own_.end() ? question_.name : std::to_string(unnamed_++);
      if (own != own_.end() && own->second.tls != tls) {
        wrong = "bootstrap at " + url + " from DNS for " + service +
                " has scheme mismatch with expected peer " + own->second.text;
        continue;
      }
      members.push_back(name + "=" + url);
    }
    if (members.size() > before) return "";
    return "error querying DNS SRV records for _" + service + " " + wrong;
  }

 private:
  const SrvQuestion& question_;
  Resolver resolver_;
  std::map<std::string, OwnUrl> own_;  // by address
  int unnamed_ = 0;
};

}  // namespace

std::string cluster_by_srv(const SrvQuestion& question, base::Logger& logger, std::string& out) {
  Search search(question, logger);
  if (std::string wrong = search.find_self(); !wrong.empty()) return wrong;
  std::vector<std::string> members;
  std::string wrong;
  for (const bool tls : {true, false}) {
    const std::string none = search.look(tls, members);
    if (!none.empty()) wrong += (wrong.empty() ? "" : "\n") + none;
  }
  if (members.empty()) return wrong;
  bool found = false;
  for (const std::string& member : members) {
    KEELSON_LOG(logger, kInfo, "got bootstrap from DNS for etcd-server", {"node", member});
    out += (out.empty() ? "" : ",") + member;
    found = found || member.starts_with(question.name + "=");
  }
  if (found) return "";
  return "cannot find local etcd member \"" + question.name + "\" in SRV records";
}

}  // namespace keelson::discovery
