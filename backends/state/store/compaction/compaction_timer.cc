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

void CompactionTimer::tick(base::MonotonicTime now, const AutoCompactor::State& state) {
  if (Outcome outcome = outcome_.exchange(Outcome::kOpen); outcome != Outcome::kOpen) {
    schedule_.finished(outcome == Outcome::kDone);
  }
  if (std::optional<Revision> revision = schedule_.look(now, state)) compact(now, *revision);
}

void CompactionTimer::compact(base::MonotonicTime now, Revision revision) {
  const Words words = words_of(env_.options.retention);
  KEELSON_LOG(env_.logger, kInfo, words.starting, {"revision", revision}, words.kept);
  proposer_.propose(make_command(model::CompactionRequest{.revision = revision}),
                    [this, now, revision, retry = schedule_.interval()](model::Reply reply) {
                      report(revision, env_.clock.now() - now, retry, reply.error);
                    });
}

// A client such as kube-apiserver may have compacted first.
void CompactionTimer::report(Revision revision, base::Duration took, base::Duration retry,
                             model::Error error) {
  const Words words = words_of(env_.options.retention);
  const bool done = error == model::Error::kNone || error == model::Error::kCompacted;
  if (done) {
    KEELSON_LOG(env_.logger, kInfo, words.completed, {"revision", revision}, words.kept,
                {"took", took});
  } else {
    KEELSON_LOG(env_.logger, kWarn, words.failed, {"revision", revision}, words.kept,
                {"retry-interval", retry}, {"error", text_of(error)});
  }
  outcome_ = done ? Outcome::kDone : Outcome::kFailed;
}

}  // namespace keelson::store
