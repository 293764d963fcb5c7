#include "backends/transfer/backup/server/service.h"

#include <algorithm>
#include <utility>

#include "api/base/status.h"

namespace keelson::backup {

namespace {

constexpr base::Duration kShutdownGrace = std::chrono::seconds(5);
constexpr size_t kMaxRequests = 1000;

Counters make_counters(base::Registry& metrics) {
  const auto failures = [&](const char* operation) -> base::Counter& {
    return metrics.counter("keelson_backup_failures_total", "Failed backup operations.",
                           {{"operation", operation}});
  };
  return {metrics.counter("keelson_backup_uploaded_bytes_total",
                          "Bytes that this member has written to the backup destination."),
          metrics.counter("keelson_backup_gaps_total",
                          "Times that restore points were lost: changes were compacted before they "
                          "were archived, or files vanished from the destination."),
          failures("archive"), failures("full"), failures("retention")};
}

template <class Requests>
void respond_to_all(Requests& requests, const absl::StatusOr<model::FullBackup>& result) {
  for (auto& request : std::exchange(requests, {})) std::move(request)(result);
}

absl::Status shutting_down() {
  return absl::UnavailableError("the server is shutting down");
}

}  // namespace

Service::Service(Options options, const Dependencies& dependencies)
    : context_{dependencies, std::move(options), make_counters(dependencies.runtime.metrics)},
      started_(wall_time(context_.runtime.clock)),
      buffer_(context_.runtime.clock,
              {context_.options.buffer_bytes, TimelineWriter::segment_bytes(context_.options)},
              [this] { on_buffer_filled(); }),
      archiver_(context_, buffer_),
      scheduler_(context_),
      last_contact_(context_.runtime.clock.now()) {
  add_gauges();
}

void Service::add_gauges() {
  const auto gauge = [&](const char* name, const char* help, std::function<double()> read) {
    context_.runtime.metrics.computed(name, help, false, std::move(read));
  };
  const auto seconds = [](base::Duration each) {
    return std::chrono::duration<double>(each).count();
  };
  gauge("keelson_backup_age_seconds",
        "Age of the newest verified full backup, or of this process if there is none.",
        [this, seconds] {
          const auto fulls = status().full;
          return seconds(age(fulls.empty() ? 0 : fulls.back().time_ms));
        });
  gauge("keelson_backup_overdue_seconds", "How long a full backup has been due; 0 if none is.",
        [this, seconds] { return seconds(status().overdue); });
  gauge("keelson_backup_archive_lag_seconds",
        "Age of the newest restore point, or of this process if there is none.",
        [this, seconds] { return seconds(status().archive_lag); });
  gauge("keelson_backup_archive_interval_seconds", "The value of --backup-archive-interval.",
        [this, seconds] { return seconds(context_.options.archive_interval); });
  gauge("keelson_backup_archived_revision", "The newest revision that can be restored.",
        [this] { return static_cast<double>(status().archived_revision); });
  gauge("keelson_backup_active", "Whether this member writes the backups (1) or not (0).",
        [this] { return status().active ? 1 : 0; });
  gauge("keelson_backup_missing_writes",
        "Whether the store lacks writes that its backups have (1) or not (0).", [this] {
          base::Lock lock(mutex_);
          return missing_writes_.empty() ? 0 : 1;
        });
  gauge("keelson_backup_buffered_bytes", "Bytes of changes that are kept until they are archived.",
        [this] { return static_cast<double>(buffer_.bytes()); });
}

StartReview Service::start_review() {
  return {context_, buffer_,
          [this](std::function<void()> body) { start_thread("backup-review", std::move(body)); }};
}

void Service::start() {
  {
    base::Lock lock(mutex_);
    archiving_ = true;
  }
  start_thread("backup-clock", [this] { run_clock(); });
  start_thread("backup-changes", [this] { run_archiver(); });
  start_thread("backup-full", [this] { run_full_backups(); });
}

void Service::start_thread(const char* name, std::function<void()> body) {
  base::Lock lock(mutex_);
  ++running_;
  threads_.push_back(context_.runtime.threads.start(name, [this, body = std::move(body)] {
    body();
    base::Lock end_lock(mutex_);
    --running_;
    wake_on_stop_.notify_all();
  }));
}

bool Service::stop() {
  base::Lock lock(mutex_);
  if (std::exchange(stopping_, true)) return running_ == 0;
  archiver_.hurry();
  for (auto* wake : {&wake_archiver_, &wake_full_, &wake_on_stop_}) wake->notify_all();
  lock.wait_for(wake_on_stop_, kShutdownGrace, [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return !archiving_ && !owes_full_;
  });
  context_.objects.cancel();
  const bool ended =
      lock.wait_for(wake_on_stop_, kShutdownGrace,
                    [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return running_ == 0; });
  std::vector<Request> waiting[] = {std::exchange(new_requests_, {}),
                                    std::exchange(ready_requests_, {})};
  lock.unlock();
  for (auto& requests : waiting) respond_to_all(requests, shutting_down());
  return ended;
}

void Service::back_up_now(Request done) {
  base::Lock lock(mutex_);
  if (stopping_ || new_requests_.size() + ready_requests_.size() >= kMaxRequests) {
    const absl::Status why =
        stopping_ ? shutting_down() : absl::UnavailableError("too many backups are requested");
    lock.unlock();
    return std::move(done)(why);
  }
  new_requests_.push_back(std::move(done));
  wake_archiver_.notify_all();
}

// A standby also looks early, so that it can release what the writer has archived.
void Service::on_buffer_filled() {
  base::Lock lock(mutex_);
  if (!archive_status_.ok()) return;
  filled_ = true;
  wake_archiver_.notify_all();
}

void Service::run_clock() {
  const auto stopping = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return stopping_; };
  for (;;) {
    archiver_.keep_time();
    base::Lock lock(mutex_);
    if (lock.wait_for(wake_on_stop_, std::chrono::milliseconds(500), stopping)) return;
  }
}

void Service::run_archiver() {
  const base::Clock& clock = context_.runtime.clock;
  std::vector<Request> waiting;
  const auto wanted = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return stopping_ || filled_ || (waiting.empty() && !new_requests_.empty());
  };
  base::Lock lock(mutex_);
  while (!stopping_) {
    const base::MonotonicTime next = clock.now() + context_.options.archive_interval;
    if (waiting.empty()) waiting = std::exchange(new_requests_, {});
    lock.unlock();
    archive(waiting);
    const bool backlog = buffer_.bytes() >= TimelineWriter::segment_bytes(context_.options) &&
                         buffer_.last_revision() > buffer_.first_revision();
    lock.lock();
    filled_ = backlog && active_ && archive_status_.ok();
    // A member that has just started finds or creates its timeline as soon as it has a leader.
    const bool soon = !waiting.empty() || (!tip_ && archive_status_.ok()) || archiver_.retry_soon();
    const base::Duration limit = soon ? std::chrono::seconds(1) : base::Duration::max();
    lock.wait_for(wake_archiver_, std::min(next - clock.now(), limit), wanted);
  }
  lock.unlock();
  respond_to_all(waiting, shutting_down());
  absl::Status status = archiver_.step(Demand::kStop);
  while (archiver_.retry_soon() && base::Waiter().sleep(std::chrono::milliseconds(50)))
    status = archiver_.step(Demand::kStop);
  if (!status.ok()) {
    KEELSON_LOG(context_.runtime.logger, kWarn, "failed to archive the last changes",
                {"error", base::error_text(status)},
                {"advice", "keep this member's data until a member has archived them"});
  }
  const std::optional<Tip> tip = archiver_.tip();
  const bool owes_full = tip && tip->head.writer_member == context_.cluster.local_id() &&
                         tip->confirmed && !scheduler_.has_backup(*tip);
  lock.lock();
  tip_ = tip;
  location_ = archiver_.location();
  owes_full_ = owes_full;
  archiving_ = false;
  wake_full_.notify_all();
}

void Service::archive(std::vector<Request>& waiting) {
  const absl::Status status =
      archiver_.step(waiting.empty() ? Demand::kNone : Demand::kBackup,
                     scheduler_.broken_at(archiver_.tip().value_or(Tip()).timeline));
  base::Lock lock(mutex_);
  const absl::Status before = std::exchange(archive_status_, status);
  tip_ = archiver_.tip();
  active_ = archiver_.active();
  missing_writes_ = archiver_.missing_writes();
  location_ = archiver_.location();
  if (status.ok()) last_contact_ = context_.runtime.clock.now();
  if (status.ok() && active_) {
    for (Request& request : std::exchange(waiting, {}))
      ready_requests_.push_back(std::move(request));
  }
  stepped_ = true;
  wake_full_.notify_all();
  lock.unlock();
  base::Logger& logger = context_.runtime.logger;
  if (status.ok()) {
    if (!before.ok()) KEELSON_LOG(logger, kInfo, "archiving has recovered");
    return;
  }
  context_.counters.archive_failures.add();
  if (status.code() != before.code()) {
    KEELSON_LOG(logger, kWarn, "failed to archive changes; retrying",
                {"backup-url", context_.options.url}, {"error", base::error_text(status)},
                {"advice", "check that the destination is reachable, has space and allows writes"});
  }
  respond_to_all(waiting, status);
}

void Service::run_full_backups() {
  const auto idle = [this] {
    base::Lock lock(mutex_);
    return !stopping_ && ready_requests_.empty();
  };
  for (;;) {
    base::Lock lock(mutex_);
    while (!stopping_ && !stepped_) lock.wait(wake_full_);
    if (stopping_) break;
    stepped_ = false;
    std::vector<Request> requests = std::exchange(ready_requests_, {});
    const std::optional<Tip> tip = tip_;
    const bool active = active_;
    const std::string location = location_;
    absl::Status status = archive_status_;
    lock.unlock();
    if (!tip) status.Update(absl::UnavailableError("the timeline has changed; try again"));
    const auto respond = [&](const absl::StatusOr<model::FullBackup>& result) {
      respond_to_all(requests, result);
    };
    if (status.ok()) scheduler_.step({*tip, location, active, !requests.empty(), respond, idle});
    if (!status.ok()) respond(status);
    if (absl::IsResourceExhausted(status) && !location.empty())
      scheduler_.make_room(location, idle);
  }
  finish_full_backups();
}

void Service::finish_full_backups() {
  base::Lock lock(mutex_);
  while (archiving_) lock.wait(wake_full_);
  if (!owes_full_) return;
  const Tip tip = *tip_;
  const std::string location = location_;
  lock.unlock();
  scheduler_.step({tip, location, true, false, [](const auto&) {}, [] { return false; }});
  lock.lock();
  owes_full_ = false;
}

base::Duration Service::age(int64_t time_ms) const {
  const absl::Time since = time_ms == 0 ? started_ : absl::FromUnixMillis(time_ms);
  return absl::ToChronoNanoseconds(
      std::max(wall_time(context_.runtime.clock) - since, absl::ZeroDuration()));
}

model::MissingWrites Service::describe(const MissingWrites& missing) const {
  return {missing.timeline, missing.revision, absl::ToUnixMillis(missing.time),
          context_.options.restore_command(missing.timeline),
          dismiss_command(context_.options.url, missing.timeline)};
}

model::BackupStatus Service::status() const {
  model::BackupStatus out;
  out.enabled = true;
  out.url = context_.options.url;
  out.archive_interval = context_.options.archive_interval;
  base::Lock lock(mutex_);
  const std::optional<Tip> tip = tip_;
  const absl::Status archive_status = archive_status_;
  const base::Duration out_of_contact = context_.runtime.clock.now() - last_contact_;
  out.active = active_;
  const std::vector<MissingWrites> missing_writes = missing_writes_;
  lock.unlock();
  for (const MissingWrites& each : missing_writes) out.missing_writes.push_back(describe(each));
  scheduler_.report(tip, out);
  if (!archive_status.ok()) out.error = base::error_text(archive_status);
  // The head's time is by another clock, which may be ahead.
  out.archive_lag = std::max(age(out.archived_time_ms), out_of_contact);
  if (tip) {
    out.timeline = tip->timeline;
    out.writer = tip->head.writer_name;
  }
  return out;
}

}  // namespace keelson::backup
