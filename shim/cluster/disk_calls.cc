#include "shim/cluster/disk_calls.h"

#include <chrono>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "api/base/bytes.h"
#include "api/base/status.h"
#include "raft/peer/headers.h"
#include "raft/peer/responses.h"

namespace keelson::cluster {

namespace {
constexpr char kDiskPath[] = "/keelson/disk", kRepairPath[] = "/keelson/repair";
constexpr char kTrialPath[] = "/keelson/trial";
constexpr char kClusterHeader[] = "x-etcd-cluster-id", kMemberHeader[] = "x-server-from";
constexpr char kIntact[] = "x-keelson-intact", kSpareRoom[] = "x-keelson-spare-room",
               kLeads[] = "x-keelson-leads", kConnectedVoters[] = "x-keelson-connected-voters",
               kBlocked[] = "x-keelson-blocked";

peer::Request disk_request(const backends::Identity& self, const char* method, const char* path) {
  return {.method = method,
          .path = path,
          .headers = {{kClusterHeader, base::hex_id(self.cluster.value())},
                      {kMemberHeader, base::hex_id(self.member.value())}}};
}

absl::Status status_of(const base::HttpResult& result) {
  if (!result.error.empty()) return absl::UnavailableError(result.error);
  if (result.response.status == 204) return absl::OkStatus();
  if (result.response.status == 404) return absl::UnimplementedError("etcd, or an older release");
  return absl::UnavailableError(absl::StripAsciiWhitespace(result.response.body));
}

base::HttpResponse report_response(const node::DiskReport& report) {
  const auto text = [](bool flag) { return flag ? "true" : "false"; };
  return {204,
          {{kMemberHeader, base::hex_id(report.member.value())},
           {kIntact, text(report.intact)},
           {kSpareRoom, text(report.has_spare_room)},
           {kLeads, text(report.leads)},
           {kBlocked, text(report.blocked)},
           {kConnectedVoters, std::to_string(report.connected_voters)}},
          ""};
}
}  // namespace

// The snapshot goes to the member's registered URLs, so a response reveals no data to its
// requester.
base::HttpHandler disk_pages(ClusterId cluster, node::Inbound& inbound, base::HttpHandler others) {
  return [cluster, &inbound, others = std::move(others)](base::HttpRequest request, auto respond) {
    const bool asks_for_work = request.path == kRepairPath || request.path == kTrialPath;
    if (!asks_for_work && request.path != kDiskPath)
      return others(std::move(request), std::move(respond));
    if (request.method != (asks_for_work ? "POST" : "GET"))
      return respond(peer::text_response(405, "Method Not Allowed"));
    if (base::header(request.headers, kClusterHeader) != base::hex_id(cluster.value()))
      return respond(peer::text_response(412, "cluster ID mismatch"));
    if (!asks_for_work) return respond(report_response(inbound.disk_report()));
    const std::optional<MemberId> member =
        peer::parse_id(base::header(request.headers, kMemberHeader));
    uint64_t number = 0;
    if (!member || !absl::SimpleAtoi(request.body, &number))
      return respond(peer::text_response(400, "the member ID, the index or the term is malformed"));
    auto done = [respond = std::move(respond)](const absl::Status& status) {
      respond(status.ok() ? base::HttpResponse{204, {}, ""}
                          : peer::text_response(409, base::error_text(status)));
    };
    if (request.path == kTrialPath) return inbound.on_trial_wanted(Term(number), std::move(done));
    inbound.on_state_wanted(*member, Index(number), std::move(done));
  };
}

void ask_about_disk(const peer::Client& client, const backends::Identity& self,
                    const std::vector<std::string>& urls,
                    base::Done<absl::StatusOr<node::DiskReport>> done) {
  peer::Request request = disk_request(self, "GET", kDiskPath);
  request.timeout = std::chrono::seconds(2);  // the writes that fill the disk go on meanwhile
  peer::request_with_failover(
      client, urls, std::move(request),
      [done = std::move(done)](const base::HttpResult& result) mutable {
        if (absl::Status status = status_of(result); !status.ok()) return std::move(done)(status);
        const base::Metadata& headers = result.response.headers;
        size_t voters = 0;
        if (!absl::SimpleAtoi(std::string(base::header(headers, kConnectedVoters)), &voters))
          voters = 0;
        std::move(done)(node::DiskReport{
            .member = peer::parse_id(base::header(headers, kMemberHeader)).value_or(MemberId()),
            .intact = base::header(headers, kIntact) == "true",
            .has_spare_room = base::header(headers, kSpareRoom) == "true",
            .leads = base::header(headers, kLeads) == "true",
            .connected_voters = voters,
            .blocked = base::header(headers, kBlocked) == "true"});
      });
}

void ask_for_state(const peer::Client& client, const backends::Identity& self,
                   const std::vector<std::string>& urls, Index at_least,
                   base::Done<absl::Status> done) {
  peer::Request request = disk_request(self, "POST", kRepairPath);
  request.body = std::to_string(at_least.value());
  peer::request_with_failover(client, urls, std::move(request),
                              [done = std::move(done)](const base::HttpResult& result) mutable {
                                std::move(done)(status_of(result));
                              });
}

void ask_for_trial(const peer::Client& client, const backends::Identity& self,
                   const std::vector<std::string>& urls, const TrialRequest& trial,
                   base::Done<absl::Status> done) {
  peer::Request request = disk_request(self, "POST", kTrialPath);
  request.body = std::to_string(trial.term.value());
  request.timeout = trial.timeout;
  peer::request_with_failover(client, urls, std::move(request),
                              [done = std::move(done)](const base::HttpResult& result) mutable {
                                std::move(done)(status_of(result));
                              });
}

}  // namespace keelson::cluster
