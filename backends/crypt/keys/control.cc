#include "backends/crypt/keys/control.h"

#include <utility>

#include "api/base/status.h"

namespace keelson::crypt {

namespace {

constexpr const char* kBusy = "another such request is under way";

int64_t of(const SealedBySeed& tally, SeedId seed, int64_t Sealed::*what) {
  const auto at = tally.find(seed);
  return at == tally.end() ? 0 : at->second.*what;
}

model::EncryptionReply reply_of(const absl::StatusOr<Survey>& survey) {
  if (!survey.ok()) return {base::error_text(survey.status()), {}};
  model::EncryptionReply out;
  const Tally& tally = survey->tally;
  model::EncryptionReport& report = out.report;
  for (const WrappedSeed& seed : survey->keys->keyring().seeds) {
    report.seeds.push_back({.id = seed.id.value(),
                            .key = seed.key(),
                            .made_ms = seed.made_ms,
                            .writes = survey->keys->writes_with(seed.id),
                            .values = of(tally.by_seed, seed.id, &Sealed::values),
                            .bytes = of(tally.by_seed, seed.id, &Sealed::bytes)});
  }
  report.plain_values = of(tally.by_seed, SeedId(), &Sealed::values);
  report.plain_bytes = of(tally.by_seed, SeedId(), &Sealed::bytes);
  report.revision = tally.revision;
  report.exposed_values = tally.exposed;
  report.conforms = survey->conforms;
  report.complaint = survey->complaint;
  return out;
}

}  // namespace

template <class Reply>
void Control::ask(base::Done<Reply> done, Reply busy, std::function<Reply()> work) {
  base::Lock lock(mutex_);
  if (busy_ || stopped_) {
    lock.unlock();
    return std::move(done)(std::move(busy));
  }
  busy_ = true;
  thread_.reset();  // the one before has nothing left to do
  auto asker = std::make_shared<base::Done<Reply>>(std::move(done));
  thread_ = threads_.start("encryption", [this, asker, work = std::move(work)] {
    Reply reply = work();
    {
      base::Lock end(mutex_);
      busy_ = false;
    }
    std::move (*asker)(std::move(reply));
  });
}

void Control::report(base::Done<model::EncryptionReply> done) {
  ask<model::EncryptionReply>(std::move(done), {kBusy, {}},
                              [this] { return reply_of(keeper_.survey()); });
}

void Control::verify(base::Done<model::EncryptionReply> done) {
  ask<model::EncryptionReply>(std::move(done), {kBusy, {}},
                              [this] { return reply_of(keeper_.verify()); });
}

void Control::rotate(base::Done<std::string> done) {
  ask<std::string>(std::move(done), kBusy, [this] { return keeper_.rotate(); });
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
