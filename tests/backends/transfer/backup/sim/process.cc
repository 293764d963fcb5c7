#include "tests/backends/transfer/backup/sim/process.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/base/status.h"
#include "backends/transfer/backup/format/catalog.h"
#include "tests/backends/transfer/backup/records.h"

namespace keelson::backup::sim {

using namespace std::chrono_literals;

Process::Process(World& world, Database& database, Host& host)
    : world_(world),
      database_(database),
      host_(host),
      applied_(database.history),
      compacted_(database.compacted),
      destination_(world.files,
                   {[this] { return travel(); },
                    [this](const auto& path) { world_.check_put(database_, host_, path); },
                    [this](const auto& path, auto bytes) {
                      return world_.hold(database_, host_, path, bytes);
                    }}),
      keys_({}, {*world.file_system, world.digests, *this, *this, metrics_}),
      context_{{destination_,
                *this,
                *this,
                *this,
                keys_,
                {*this, world.threads, world.digests, *world.file_system, world.random, *this,
                 metrics_}},
               options(),
               {counter_, counter_, counter_, counter_, counter_}},
      buffer_(*this, {context_.options.buffer_bytes, SIZE_MAX}, [] {}),
      archiver_(context_, buffer_),
      thread_(world.scheduler.start([this] { run(); })) {
  buffer_.on_reset(published_revision(), compacted_, false);
}

Options Process::options() {
  Options out;
  out.member_name = absl::StrCat("m", host_.id.value());
  out.has_leader = !world_.sql;
  out.shared = world_.sql;
  out.started_empty = !world_.sql && !std::exchange(host_.has_data, true);
  out.location = [this] {
    host_.located_at = world_.now();
    return host_.location;
  };
  if (world_.watches_missing_writes) out.place = host_.location;
  out.origin = [] { return StoreOrigin{.noticed_loss = true}; };
  out.restore_command = [](const std::string& timeline) { return timeline; };
  out.archive_interval = kInterval;
  out.buffer_bytes = 8 << 10;  // so that a backlog takes several segments
  out.bug = world_.bug;
  return out;
}

void Process::run() {
  while (!stopping_) {
    const base::Duration begun = world_.now();
    const bool ok = step(requested_ ? Demand::kBackup : Demand::kNone).ok();
    if (ok && archiver_.active()) take_full_backup(*archiver_.tip());
    if (!ok || archiver_.active()) requested_ = false;
    const bool soon = (ok && !archiver_.tip()) || archiver_.retry_soon();
    do {
      world_.scheduler.sleep(1s);
    } while (!soon && !stopping_ && !requested_ && world_.now() < begun + kInterval);
  }
  while (step(Demand::kStop).ok() && archiver_.retry_soon()) world_.scheduler.sleep(50ms);
  if (const auto tip = archiver_.tip();
      tip && tip->confirmed && tip->head.writer_member == host_.id)
    take_full_backup(*tip);
  ended_ = true;
}

absl::Status Process::step(Demand demand) {
  const base::Duration begun = world_.now();
  const std::optional<Tip> before = archiver_.tip();
  absl::Status status = archiver_.step(demand);
  if (!status.ok()) KEELSON_LOG(*this, kWarn, base::error_text(status));
  if (const std::optional<Tip> after = archiver_.tip();
      before && after && before->timeline == after->timeline && world_.keeps_files()) {
    world_.expect(after->head.revision >= before->head.revision,
                  "B9: a member has gone back to an earlier head");
  }
  world_.expect(archiver_.missing_writes().empty() || world_.may_lack_writes(),
                "B10: a member warns about missing writes, although none was lost");
  if (status.ok() && archiver_.active() && before && host_.clock_set_at < begun) {
    world_.expect(before->head.latest_time() <= wall_time(*this) + kMaxClockSkew ||
                      archiver_.tip()->head.latest_time() < before->head.latest_time() ||
                      before->timeline != archiver_.tip()->timeline,
                  "B6: a member writes a timeline that is dated after its clock");
  }
  return status;
}

// A restore is planned from the names alone.
void Process::take_full_backup(const Tip& tip) {
  const std::vector<FullEntry> fulls = *list_fulls(world_.destination, tip.timeline);
  if (!fulls.empty() && fulls.back().complete() &&
      fulls.back().name.revision >= tip.head.chain_start)
    return;
  const FullName name{published_revision(), std::max(wall_time(*this), tip.head.latest_time())};
  if (destination_.put(name.snapshot_path(tip.timeline), "").ok())
    destination_.put(name.manifest_path(tip.timeline), "").IgnoreError();
}

absl::Status Process::travel() {
  if (!killed_) world_.scheduler.sleep(world_.latency(host_));
  while (!killed_ && world_.now() < host_.paused_until) world_.scheduler.sleep(1s);
  const bool fails = killed_ || world_.now() < host_.outage_until || world_.request_fails();
  return fails ? absl::UnavailableError("the destination does not respond") : absl::OkStatus();
}

bool Process::connected() const {
  return world_.now() >= host_.cut_off_until && (world_.sql || database_.leader != MemberId());
}

void Process::tick() {
  if (!stopping_ && world_.now() >= host_.paused_until) archiver_.keep_time();
}

void Process::read_barrier(base::Done<model::Error> done) {
  if (std::this_thread::get_id() == thread_.get_id() && !connected() && !killed_)
    world_.scheduler.sleep(stopping_ ? 250ms : 3s);
  if (connected()) apply();
  std::move(done)(connected() ? model::Error::kNone : model::Error::kTimeout);
}

void Process::apply() {
  while (applied_.size() < database_.history.size()) {
    applied_.push_back(database_.history[applied_.size()]);
    const model::Event event = event_at(published_revision());
    const model::RevisionEvents events{published_revision(), {&event, 1}};
    buffer_.on_events({&events, 1}, events.revision);
  }
  compacted_ = database_.compacted;
}

void Process::go_back() {
  if (applied_.size() <= database_.history.size()) return;
  applied_ = database_.history;
  compacted_ = database_.compacted;
  buffer_.on_reset(published_revision(), compacted_, true);
}

model::Event Process::event_at(Revision revision) const {
  const std::string value = absl::StrCat("#", applied_.at(static_cast<size_t>(revision - 1)));
  return {model::EventType::kPut, put_record(revision, "key", value), {}};
}

model::HistoryChunk Process::history(const model::HistoryRequest& request) {
  model::HistoryChunk out;
  out.next = request.from;
  if (request.from < compacted_) out.error = model::Error::kCompacted;
  if (request.from < compacted_ || request.from > published_revision()) return out;
  out.events = {event_at(request.from)};
  out.revisions = {{out.next++, out.events}};
  return out;
}

model::StoreStatus Process::status() {
  model::StoreStatus out;
  out.applied = Index(applied_.size());
  out.term = Term(database_.term);
  if (connected()) out.leader = world_.sql ? host_.id : database_.leader;
  return out;
}

absl::Status Process::read_state(Visitor visit) {
  return visit(CopiedRows(), [] { return absl::OkStatus(); });
}

// An SQL instance learns of those that start later with its next heartbeat.
std::vector<model::Member> Process::members() {
  std::vector<model::Member> out;
  for (const Host& host : database_.hosts) {
    const bool known = host.started_at < std::max(host_.started_at, world_.now() - 1s);
    if (world_.sql && host.id != host_.id && (!known || world_.now() >= host.live_until)) continue;
    out.push_back({host.id, absl::StrCat("m", host.id.value()), {database_.name}, {}});
  }
  return out;
}

base::WallTime Process::wall() const {
  return {std::chrono::years(50) + world_.now() + host_.clock_skew + host_.clock_jump};
}

void Process::write(base::LogLevel, std::string_view, std::string_view message,
                    std::initializer_list<base::LogField> fields) {
  std::string line(message);
  for (const base::LogField& field : fields) {
    if (const auto* text = std::get_if<std::string>(&field.value)) line += " | " + *text;
  }
  world_.note(database_, host_, line);
}

}  // namespace keelson::backup::sim
