#include "backends/state/store/compaction/compaction_timer.h"

#include <utility>

namespace keelson::store {
namespace {

// etcd's words and fields of the two modes.
struct Words {
  std::string_view starting, completed, failed;
  base::LogField kept;
};

Words words_of(const Retention& retention) {
  if (retention.revisions > 0) {
    return {"starting auto revision compaction",
            "completed auto revision compaction",
            "failed auto revision compaction",
            {"revision-compaction-retention", retention.revisions}};
  }
  return {"starting auto periodic compaction",
          "completed auto periodic compaction",
          "failed auto periodic compaction",
          {"compact-period", retention.period}};
}

}  // namespace

CompactionTimer::CompactionTimer(Retention retention, bool shared, base::Clock& clock,
                                 base::Logger& logger, Propose propose)
    : retention_(retention),
      clock_(clock),
      logger_(logger),
      propose_(std::move(propose)),
      schedule_(retention, shared) {}

void CompactionTimer::tick(base::MonotonicTime now, const AutoCompactor::State& state) {
  if (Outcome outcome = outcome_.exchange(Outcome::kOpen); outcome != Outcome::kOpen) {
    schedule_.finished(outcome == Outcome::kDone);
  }
  if (std::optional<Revision> revision = schedule_.look(now, state)) compact(now, *revision);
}

void CompactionTimer::compact(base::MonotonicTime now, Revision revision) {
  const Words words = words_of(retention_);
  KEELSON_LOG(logger_, kInfo, words.starting, {"revision", revision}, words.kept);
  model::Command command;
  command.body = model::CompactionRequest{.revision = revision};
  propose_(std::move(command),
           [this, now, revision, retry = schedule_.interval()](model::Reply reply) {
             tell(revision, clock_.now() - now, retry, reply.error);
           });
}

// Who else compacts, as a kube-apiserver does, may have been here first.
void CompactionTimer::tell(Revision revision, base::Duration took, base::Duration retry,
                           model::Error error) {
  const Words words = words_of(retention_);
  const bool done = error == model::Error::kNone || error == model::Error::kCompacted;
  if (done) {
    KEELSON_LOG(logger_, kInfo, words.completed, {"revision", revision}, words.kept,
                {"took", took});
  } else {
    KEELSON_LOG(logger_, kWarn, words.failed, {"revision", revision}, words.kept,
                {"retry-interval", retry}, {"error", text_of(error)});
  }
  outcome_ = done ? Outcome::kDone : Outcome::kFailed;
}

}  // namespace keelson::store
