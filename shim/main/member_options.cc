#include "shim/main/member_options.h"

#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "backends/native/startup/member_id.h"
#include "shim/config/url.h"

namespace keelson::main {

store::MemberOptions member_options(const Startup& startup, const Runtime& runtime,
                                    cluster::PeerServer* peers) {
  store::MemberOptions out;
  out.strict = startup.flags().boolean("strict-reconfig-check");
  out.max_learners = startup.flags().number("max-learners");
  out.read_url = [](std::string& text) {
    config::Url url;
    if (!config::parse_url(text, url).empty()) return false;
    text =
        url.scheme + url.text.substr(url.scheme.size());  // Go writes the scheme in small letters
    return true;
  };
  // As of a founding member, with the time in the place of the cluster's token.
  out.make_id = [&digests = runtime.digests](const auto& peer_urls, int64_t seconds) {
    return native::bootstrap_member_id(peer_urls, std::to_string(seconds), digests);
  };
  if (startup.config.gate("LeaseCheckpoint")) {
    out.lease_checkpoint_interval = std::chrono::minutes(5);  // as in etcd
    if (startup.backend().sql) {
      KEELSON_LOG(runtime.logger, kWarn,
                  "the LeaseCheckpoint feature gate has no effect on this backend",
                  {"backend", startup.backend().name});
    }
  }
  if (peers == nullptr) return out;
  out.promote_there = [peers](const model::Member& leader, const auto& change, auto done) {
    peers->promote(leader, change, std::move(done));
  };
  out.ask_lease = [peers](const model::Member& leader, const auto& question, auto done) {
    peers->forward_lease(leader, question, std::move(done));
  };
  out.first_version = [peers](base::Done<std::string> done) {
    peers->fetch_versions([done = std::move(done)](const auto& versions) mutable {
      std::move(done)(cluster::next_version(std::nullopt, {}, versions)->text());
    });
  };
  return out;
}

}  // namespace keelson::main
