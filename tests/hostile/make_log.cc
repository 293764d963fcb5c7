// In the place of shim/main's own choice of the log: whatever --backend says, the hostile log; one
// without a leader if KEELSON_LEADERLESS is set.
#include "shim/main/make_log.h"

#include <cstdlib>
#include <filesystem>
#include <utility>

#include "tests/hostile/driven_log.h"

namespace keelson::main {
namespace {

// Not to be mistaken for a term.
constexpr MemberId kMember{0xa1};

uint64_t seed_from_environment() {
  const char* text = std::getenv("KEELSON_SEED");
  return text != nullptr ? std::strtoull(text, nullptr, 10) : 1;
}

}  // namespace

absl::StatusOr<std::unique_ptr<backends::Log>> make_log(const Startup& startup,
                                                        const Runtime& runtime, crypt::KeyManager&,
                                                        PeerHooks) {
  std::filesystem::create_directories(startup.config.data_dir);
  tests::DrivenOptions driven;
  driven.seed = seed_from_environment();
  driven.leaderless = std::getenv("KEELSON_LEADERLESS") != nullptr;
  driven.name = startup.config.name;
  driven.peer_urls = startup.peer_urls;
  driven.client_urls = startup.client_urls();
  driven.journal = startup.config.data_dir + "/journal";
  driven.report = [&logger = runtime.logger,
                   seed = driven.seed](const tests::HostileLog::Counts& counts) {
    KEELSON_LOG(logger, kInfo, "hostile log ends", {"seed", seed}, {"commits", counts.commits},
                {"foreign", counts.foreign}, {"terms", counts.terms},
                {"installs", counts.installs});
  };
  driven.member = kMember;
  return std::make_unique<tests::DrivenLog>(std::move(driven), runtime.threads);
}

}  // namespace keelson::main
