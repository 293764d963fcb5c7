#include "backends/crypt/keys/control.h"

#include <utility>

namespace keelson::crypt {

namespace {

using ReportOrError = absl::StatusOr<model::EncryptionReport>;

int64_t count_of(const CountsBySeed& counts, SeedId seed, int64_t ValueCount::*field) {
  const auto at = counts.find(seed);
  return at == counts.end() ? 0 : at->second.*field;
}

ReportOrError make_report(const absl::StatusOr<KeyStatus>& key_status) {
  if (!key_status.ok()) return key_status.status();
  const Tally& tally = key_status->tally;
  model::EncryptionReport report;
  for (const WrappedSeed& seed : key_status->keys->keyring().seeds) {
    report.seeds.push_back({.id = seed.id.value(),
                            .key = seed.key(),
                            .made_ms = seed.made_ms,
                            .writes = key_status->keys->writes_with(seed.id),
                            .values = count_of(tally.by_seed, seed.id, &ValueCount::values),
                            .bytes = count_of(tally.by_seed, seed.id, &ValueCount::bytes)});
  }
  report.plain_values = count_of(tally.by_seed, SeedId(), &ValueCount::values);
  report.plain_bytes = count_of(tally.by_seed, SeedId(), &ValueCount::bytes);
  report.revision = tally.revision;
  report.exposed_values = tally.exposed;
  report.conforms = key_status->conforms;
  report.complaint = key_status->complaint;
  return report;
}

}  // namespace

template <class Response>
void Control::run_async(base::Done<Response> done, std::function<Response()> work) {
  base::Lock lock(mutex_);
  if (busy_ || stopped_) {
    lock.unlock();
    return std::move(done)(
        absl::UnavailableError("another encryption request is in progress; retry later"));
  }
  busy_ = true;
  thread_.reset();  // joins the previous thread, which has finished its work
  auto callback = std::make_shared<base::Done<Response>>(std::move(done));
  thread_ = threads_.start("encryption", [this, callback, work = std::move(work)] {
    Response response = work();
    {
      base::Lock finish_lock(mutex_);
      busy_ = false;
    }
    std::move (*callback)(std::move(response));
  });
}

void Control::report(base::Done<ReportOrError> done) {
  run_async<ReportOrError>(std::move(done), [this] { return make_report(keeper_.key_status()); });
}

void Control::verify(base::Done<ReportOrError> done) {
  run_async<ReportOrError>(std::move(done), [this] { return make_report(keeper_.verify()); });
}

void Control::rotate(base::Done<absl::Status> done) {
  run_async<absl::Status>(std::move(done), [this] { return keeper_.rotate(); });
}

void Control::stop() {
  std::unique_ptr<base::Thread> last;
  {
    base::Lock lock(mutex_);
    stopped_ = true;
    last = std::move(thread_);
  }
  last.reset();
}

}  // namespace keelson::crypt
