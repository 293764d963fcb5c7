#include "tests/backends/transfer/backup/sim/world.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_format.h"
#include "backends/transfer/backup/reader/timeline_choice.h"
#include "tests/backends/transfer/backup/sim/process.h"

namespace keelson::backup::sim {

using namespace std::chrono_literals;

namespace {

constexpr std::chrono::milliseconds kTick(500);

std::vector<MemberId> writers_of(const Database& database) {
  std::vector<MemberId> out;
  for (const Host& host : database.hosts) {
    if (host.process->archiver().active()) out.push_back(host.id);
  }
  return out;
}

}  // namespace

World::World(uint64_t seed, InjectedBug injected)
    : random(seed),
      bug(injected),
      sql(one_in(2)),
      watches_missing_writes(seed % 3 != 0),
      size_(1 + random.below(5)),
      max_latency_(one_in(2) ? 2ms : 60ms),
      ticks_per_write_(one_in(3) ? 40 : 2),
      faults_(random.below(seed % 2 == 0 ? 1 << kClockJump : 1 << kFaults)),
      has_late_writes_(seed % 3 == 1) {}

Outcome World::run() {
  outcome_.trace = absl::StrFormat("%d %s members\n", size_, sql ? "SQL" : "Raft");
  add_database({"a"});
  pass(up_to(one_in(2) ? 4s : 120s));
  calm_ = true;
  for (Database& database : databases_) {
    for (Host& host : database.hosts) {
      host.down_until = host.paused_until = host.cut_off_until = host.outage_until = now();
      host.clock_jump = {};
      host.clock_set_at = now();
    }
    commit(database);  // an idle copy may watch the timeline of its original for ever
    note(database, database.hosts[0], "the faults end");
  }
  pass(40 * kInterval);
  check_steady_writers();
  stop_all();
  for (const auto& [name, written] : timelines_) check_promises(name);
  // The exceptions a and b of B3.
  const bool may_have_to_leave = (faults_ >> kClockJump).any();
  if (!may_have_to_leave && !unrecognized_) check_one_timeline();
  return outcome_;
}

void World::add_database(Database database) {
  for (uint64_t id = 1; id <= size_; ++id) {
    database.hosts.push_back({.id = MemberId(id),
                              .location = database.name + std::to_string(sql ? 0 : id),
                              .has_data = !databases_.empty(),
                              .clock_skew = up_to(2s)});
  }
  databases_.push_back(std::move(database));
}

void World::pass(base::Duration time) {
  for (const base::Duration end = now() + time; now() < end; scheduler.sleep(up_to(2 * kTick))) {
    deliver_late_writes();
    for (Database& database : databases_) tick(database);
    // Faults are frequent while the first timeline is being started.
    if (calm_ || (now() > 4s && !one_in(4))) continue;
    const auto fault = static_cast<Fault>(random.below(kFaults));
    if (!has(fault)) continue;
    Database& database = databases_[random.below(databases_.size())];
    if (fault < kCopy && one_in(4)) {
      for (Host& host : database.hosts) inject(fault, database, host);
    } else {
      inject(fault, database, database.hosts[random.below(size_)]);
    }
  }
}

void World::tick(Database& database) {
  for (Host& host : database.hosts) {
    if ((!host.process || host.process->ended()) && now() >= host.down_until) {
      note(database, host, "starts");
      host.started_at = now() + up_to(1ms);
      host.process = std::make_shared<Process>(*this, database, host);
    }
  }
  elect(database);
  if (database.leader != MemberId() && one_in(ticks_per_write_)) commit(database);
  for (Host& host : database.hosts) host.process->tick();
}

// On SQL, the leader only stands for an instance that can write.
void World::elect(Database& database) {
  std::vector<MemberId> voters;
  for (Host& host : database.hosts) {
    if (!host.process->serving() || now() < std::max(host.paused_until, host.cut_off_until))
      continue;
    voters.push_back(host.id);
    host.live_until = now() + 10s;
  }
  if (voters.size() <= (sql ? 0 : size_ / 2)) {
    database.leader = {};
  } else if (std::ranges::count(voters, database.leader) == 0) {
    database.leader = voters[random.below(voters.size())];
    ++database.term;
  }
}

void World::commit(Database& database) {
  previous_change_.push_back(database.history.back());
  database.history.push_back(previous_change_.size() - 1);
}

void World::inject(Fault fault, Database& database, Host& host) {
  constexpr const char* kNames[kFaults] = {
      "crash",   "stop",       "pause",      "partition", "outage",   "flaky destination",
      "request", "compaction", "clock jump", "copy",      "rollback", "emptied destination"};
  const base::Duration until = now() + up_to(one_in(3) ? 30s : 5s);
  note(database, host, absl::StrFormat("FAULT %s, until %d", kNames[fault], until / 1ms));
  switch (fault) {
    case kCrash:
      host.process->kill();
      [[fallthrough]];
    case kStop:
      host.process->stop();
      host.down_until = until;
      break;
    case kPause:
      host.paused_until = until;
      break;
    case kPartition:
      host.cut_off_until = until;
      break;
    case kOutage:
      host.outage_until = until;
      break;
    case kRequest:
      host.process->request_backup();
      break;
    case kCompaction:
      database.compacted = std::ssize(database.history);
      break;
    case kClockJump:
      host.clock_jump = (static_cast<int>(random.below(3)) - 1) * 24h;
      host.clock_set_at = now();
      break;
    case kCopy:
      if (databases_.size() == 1) add_database({"b", database.history, database.compacted});
      break;
    case kRollback:
      roll_back(database);
      break;
    case kEmptiedDestination:
      files.clear();
      break;
    default:
      break;
  }
}

// SQL instances live through a failover; members are restored in place.
void World::roll_back(Database& database) {
  database.history.resize(1 + random.below(database.history.size()));
  database.compacted = std::min(database.compacted, std::ssize(database.history));
  for (Host& host : database.hosts) {
    if (!sql) host.process->kill();
    host.process->go_back();
  }
}

// A start takes only a few requests, so faults also strike between those.
base::Duration World::latency(Host& host) {
  if (!calm_ && now() < 4s && one_in(60)) {
    if (const Fault fault = one_in(2) ? kCrash : kPause; has(fault))
      inject(fault, databases_[0], host);
  }
  return up_to(max_latency_);
}

bool World::hold(const Database& database, Host& host, const std::string& path,
                 std::string_view bytes) {
  if (!has_late_writes_ || calm_ || !one_in(12)) return false;
  const base::Duration arrival = now() + up_to(30s);
  note(database, host, absl::StrFormat("FAULT late write of %s, at %d", path, arrival / 1ms));
  late_writes_.emplace(arrival, LateWrite{database, host, path, std::string(bytes)});
  if (one_in(2)) {
    host.process->kill();
    host.down_until = now() + up_to(60s);
  }
  return true;
}

void World::deliver_late_writes() {
  while (!late_writes_.empty() && late_writes_.begin()->first <= now()) {
    const auto next = late_writes_.extract(late_writes_.begin());
    const LateWrite& write = next.mapped();
    note(write.database, write.host, "the late write of " + write.path + " arrives");
    files[write.path] = write.bytes;
    check_put(write.database, write.host, write.path);
  }
}

base::Duration World::up_to(base::Duration limit) {
  return base::Duration(1 + random.below(static_cast<uint64_t>(limit.count())));
}

void World::check_put(const Database& database, const Host& host, const std::string& path) {
  const std::string name = path.substr(0, path.find('/'));
  const auto [timeline, is_new] = timelines_.try_emplace(name, Written{database.name, now()});
  expect(timeline->second.database == database.name, "B2: a store writes another's " + path);
  for (const auto& [other, written] : timelines_) {
    if (!is_new || written.claimed_at >= host.located_at) continue;
    if (const absl::StatusOr<Head> head = read_head(destination, other); head.ok()) {
      unrecognized_ |=
          head->revision < database.compacted || !files.contains(writer_path(other, host.location));
    }
  }
  if (path == head_path(name)) check_head(name);
  const std::optional<SegmentName> segment = parse_segment_name(path.substr(path.rfind('/') + 1));
  if (!segment) return;
  size_t last = last_change_[segment->parent];
  Segment content = Segment::read(destination, name, *segment).value();
  content.rows(backends::Bucket::kKey, [&](auto, std::string_view row) {
    const size_t change = std::stoul(std::string(row.substr(row.rfind('#') + 1)));
    expect(last == 0 || previous_change_[change] == last, "B1: another history is in " + path);
    last = last_change_[segment->id] = change;
    return true;
  });
}

void World::check_head(const std::string& timeline) {
  Written& written = timelines_.at(timeline);
  const Head before = std::exchange(written.head, read_head(destination, timeline).value());
  const Head& head = written.head;
  const std::vector<FullEntry> fulls = *list_fulls(destination, timeline);
  for (const FullEntry& full : fulls) {
    if (!full.complete() || full.name.revision < head.chain_start) continue;
    for (Revision each = full.name.revision; each <= head.revision; ++each)
      written.promised.insert(each);
  }
  // A check of every head would take most of the time.
  const bool extends = head.writer_id == before.writer_id && head.revision >= before.revision &&
                       head.chain_start == before.chain_start;
  if (!extends) check_promises(timeline);
}

void World::check_promises(const std::string& timeline) {
  if (!keeps_files()) return;
  Timeline found = *load_timeline(destination, timeline);
  if (bug == InjectedBug::kLateHeadTrusted && found.head.ok()) {
    found.chain = select_chain(*list_segments(destination, timeline), found.head->segment);
    found.alternatives.clear();
  }
  for (const Revision revision : timelines_.at(timeline).promised) {
    if (chain_for(found, revision) != nullptr) continue;
    return expect(false, absl::StrFormat("B8: revision %d of %s was archived, and is lost",
                                         revision, timeline));
  }
}

void World::check_steady_writers() {
  for (Database& database : databases_) {
    const std::vector<MemberId> writers = writers_of(database);
    expect(writers.size() == 1, absl::StrFormat("B5: %d members write", writers.size()));
    const size_t revision = database.history.size();
    for (int i = 0; i < 8; ++i) {
      pass(kInterval);
      expect(writers_of(database) == writers, "B4: a working writer was replaced");
    }
    check_restore(database, revision, "B5");
  }
}

void World::stop_all() {
  for (Database& database : databases_) {
    const bool kill_writer = size_ > 1 && one_in(2);
    commit(database);
    for (Host& host : database.hosts) {
      host.process->tick();
      if (kill_writer && host.process->archiver().active()) host.process->kill();
      host.process->stop();
    }
    if (one_in(2)) database.leader = {};
    note(database, database.hosts[0], kill_writer ? "the writer dies, and all stop" : "all stop");
    for (const Host& host : database.hosts) {
      while (!host.process->ended()) scheduler.sleep(kTick);
    }
    check_restore(database, database.history.size(), "B7");
  }
}

void World::check_restore(const Database& database, size_t revision, const std::string& invariant) {
  const auto reaches = [&](const auto& entry) {
    const auto& [name, written] = entry;
    if (written.database != database.name) return false;
    const Timeline timeline = *load_timeline(destination, name);
    const size_t last = timeline.chain.empty() ? 0 : last_change_[timeline.chain.back().id];
    if (std::ranges::count(database.history, last) == 0) return false;
    const std::vector<RestoreRange> ranges = restore_ranges(timeline);
    return !ranges.empty() && std::cmp_greater_equal(ranges.back().last, revision);
  };
  expect(std::ranges::any_of(timelines_, reaches),
         absl::StrFormat("%s: revision %d of %s cannot be restored", invariant, revision,
                         database.name));
}

void World::check_one_timeline() {
  const absl::StatusOr<std::vector<Timeline>> all = load_timelines(destination, "");
  const absl::Status status = all.ok() ? choose_timeline(*all, {}).status() : all.status();
  if (!status.ok()) return expect(false, "B3: " + status.ToString());
  for (const Timeline& each : *all)
    expect(each.head.value().merged_into.empty(), "B3: " + each.name + " had to be merged");
}

void World::expect(bool condition, const std::string& violation) {
  if (!condition && outcome_.violation.empty()) outcome_.violation = violation;
}

void World::note(const Database& database, const Host& host, const std::string& event) {
  if (!outcome_.violation.empty()) return;
  outcome_.trace += absl::StrFormat("%7d %s%d revision %d: %s\n", now() / 1ms, database.name,
                                    host.id.value(), database.history.size(), event);
}

}  // namespace keelson::backup::sim
