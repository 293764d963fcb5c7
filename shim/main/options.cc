#include "shim/main/options.h"

#include <unistd.h>

#include <algorithm>

#include "api/base/request_timeout.h"
#include "shim/main/buffer_limits.h"

namespace keelson::main {

namespace {

void set_compaction(const Startup& startup, base::Random& random, store::StoreOptions& out) {
  const config::Values& flags = startup.flags();
  base::Duration period = startup.config.auto_compaction.period;
  // kine's flags are accepted only with --endpoint, and their defaults apply only then.
  const int64_t percent = flags.is_set("endpoint") ? flags.integer("compact-interval-jitter") : 0;
  const base::Duration jitter = std::min(period / 100 * percent, base::Duration::max() - period);
  if (jitter.count() > 0) {
    const base::Duration offset(random.below(static_cast<uint64_t>(jitter.count())));
    period += random.below(2) == 0 ? offset : -offset;
  }
  out.retention = {period, startup.config.auto_compaction.revisions,
                   flags.is_set("compact-min-retain") ? flags.integer("compact-min-retain") : 0};
  const uint64_t limit = flags.number("compaction-batch-limit");
  const base::Duration pause = flags.duration("compaction-sleep-interval");
  if (limit == 0 && pause.count() == 0) return;
  // The flag that is not set takes etcd's default.
  out.compaction_batch_limit = limit != 0 ? limit : 1000;
  out.compaction_sleep = pause.count() != 0 ? pause : std::chrono::milliseconds(10);
}

}  // namespace

os::LogOptions log_options(const config::LogConfig& config) {
  os::LogOptions out;
  out.level = config.level;
  out.console = config.console;
  out.outputs = config.outputs;
  out.rotation.enabled = config.rotate;
  out.rotation.max_size_mb = config.rotate_max_size_mb;
  out.rotation.max_age_days = config.rotate_max_age_days;
  out.rotation.max_backups = config.rotate_max_backups;
  out.rotation.local_time = config.rotate_local_time;
  out.rotation.compress = config.rotate_compress;
  return out;
}

store::StoreOptions store_options(const Startup& startup, base::Random& random) {
  const config::Config& config = startup.config;
  store::StoreOptions out;
  out.name = config.name;
  out.client_urls = startup.client_urls();
  out.limits = config.limits;
  out.election_timeout = config.election_timeout;
  out.min_lease_ttl_seconds = config.min_lease_ttl_seconds();
  out.quota_bytes = startup.quota_bytes();
  set_compaction(startup, random, out);
  out.prioritize_revokes = config.gate("PriorityRequest");
  out.memory_limit_bytes = startup.memory.data;
  out.memory_refuse_bytes = startup.memory.start;
  out.value_cache_bytes = startup.memory.value_cache;
  out.cache_with_index_bytes = startup.memory.cache_with_index;
  limit_buffers(startup, out);
  out.force_disable_auth = startup.flags().number("force-disable-auth");
  out.slow_apply = startup.flags().duration("warning-apply-duration");
  for (uint8_t& byte : out.hash_key) byte = static_cast<uint8_t>(random.next());
  return out;
}

native::NativeOptions native_options(const Startup& startup) {
  const config::Config& config = startup.config;
  const config::Values& flags = startup.flags();
  native::NativeOptions out;
  out.data_dir = config.data_dir;
  out.wal_dir = flags.text("wal-dir");
  out.name = config.name;
  out.peer_urls = startup.peer_urls;
  out.cluster_token = config.cluster_token;
  out.max_learners = flags.number("max-learners");
  out.force_new_cluster = flags.boolean("force-new-cluster");
  out.initial_members = startup.initial_members;
  out.listed_peers = startup.listed_peers;
  if (startup.memory.data > 0) out.max_replay_bytes = static_cast<uint64_t>(startup.memory.data);
  out.kept_entries = flags.number("snapshot-catchup-entries");
  limit_buffers(startup, out);
  out.min_evicted_value_bytes = startup.min_evicted_value_bytes();
  constexpr size_t kMaxLoadThreads = 16;  // more than the one thread that indexes can follow
  out.load_threads = std::min(os::usable_cores(), kMaxLoadThreads);
  out.pre_vote = flags.boolean("pre-vote");
  out.initial_tick_advance = flags.is_set("initial-election-tick-advance") &&
                             flags.boolean("initial-election-tick-advance");
  if (flags.is_set("snapshot-count")) out.snapshot_count = flags.number("snapshot-count");
  out.quota_bytes = static_cast<uint64_t>(startup.quota_bytes());
  out.max_wals = flags.number("max-wals");
  out.max_snapshots = flags.number("max-snapshots");
  out.unsafe_no_fsync = flags.boolean("unsafe-no-fsync");
  out.heartbeat = config.heartbeat;
  out.election_timeout = config.election_timeout;
  // What the disk holds after a failed write or sync is unknown, so nothing may be acknowledged any
  // more, and no destructor may try to write again.
  out.fatal = [](const std::string&) { _exit(1); };
  return out;
}

scheduler::Scheduler::Options scheduler_options(const Startup& startup) {
  store::StoreOptions store;
  limit_buffers(startup, store);
  return {.cores = os::usable_cores(),
          .max_queued_bytes = store.max_queued_bytes,
          .request_timeout = base::request_timeout(startup.config.election_timeout)};
}

watch::HubOptions hub_options(const Startup& startup) {
  watch::HubOptions out;
  out.progress_interval = startup.config.watch_progress_interval;
  out.fragment_bytes = startup.config.limits.max_message_bytes();
  limit_buffers(startup, out);
  return out;
}

}  // namespace keelson::main
