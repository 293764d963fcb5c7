#include "cli/migrate/live/follow.h"

#include <optional>
#include <utility>

#include "cli/migrate/live/leases.h"
#include "cli/migrate/live/replay.h"

namespace keelson::migrate::live {

namespace {

constexpr base::Duration kBetweenAttempts = std::chrono::milliseconds(200);
constexpr base::Duration kBetweenOrders = std::chrono::milliseconds(100);
constexpr base::Duration kBetweenDuties = std::chrono::milliseconds(100);
constexpr base::Duration kBetweenCompactions = std::chrono::minutes(5);
// A source that is written to now and then must not look as if it were not, and leases that expire
// there move its revision although all clients are gone.
constexpr base::Duration kAtRest = std::chrono::seconds(1);
constexpr base::Duration kRestWithin = std::chrono::seconds(5);

class Follower {
 public:
  Follower(const Options& options, Origin& from, Operator& person, const Seams& seams,
           Report& report)
      : options_(options),
        from_(from),
        person_(person),
        clock_(seams.clock),
        report_(report),
        to_(options.to),
        keeper_(options.to, seams.clock),
        leases_(from_, to_, keeper_, seams.clock),
        auth_(options.auth, from_, to_, seams.clock) {
    keeper_.start(seams.threads);
  }

  absl::Status run() {
    begin();
    while (!ended_) {
      if (!transaction_) take();
      if (!ended_ && transaction_) replay();
      if (!ended_) duties();
      if (!ended_) obey();
    }
    return result_;
  }

 private:
  // False: not now, try again. What cannot be mended ends it all.
  bool good(const absl::Status& status, const std::string& who) {
    if (status.ok()) {
      trouble_.clear();
      return true;
    }
    const absl::Status error = base::with_context(who, status);
    if (!model::is_transient(status)) {
      end(error);
      return false;
    }
    trouble_ = base::error_text(error);
    tell();
    person_.rest(kBetweenAttempts);
    if (person_.order() == Order::kStop) stop();
    return false;
  }

  void end(absl::Status result) {
    ended_ = true;
    result_ = std::move(result);
  }
  void fail(const std::string& message) { end(absl::FailedPreconditionError(message)); }
  void stop() {
    const std::string state =
        replay_ ? " is at revision " + std::to_string(replay_->at()) + " of the source"
                : " is unchanged";
    end(absl::CancelledError("stopped; " + options_.to_name + state));
  }

  void tell() {
    Progress progress;
    progress.replayed = replay_ ? replay_->at() : 0;
    progress.source = std::max(progress.replayed, leases_.source_revision());
    progress.leases = leases_.size();
    progress.trouble = trouble_;
    person_.tell(progress);
  }

  // Leases first: they run out while anything else is looked at.
  void begin() {
    Revision at = 0;
    if (absl::Status status = from_.revision(at); !status.ok()) {
      return end(base::with_context(options_.from_name, status));
    }
    while (!ended_ && !good(leases_.begin(), options_.to_name)) {
    }
    while (!ended_ && !good(to_.barrier(), options_.to_name)) {
    }
    while (!ended_ && !good(to_.revision(at), options_.to_name)) {
    }
    if (ended_ || !compare(at)) return;
    // Only now: a server that is no copy of the source must keep its users.
    while (!ended_ && !replicate_auth(&AuthReplicator::synchronize)) {
    }
    if (ended_) return;
    report_.began = at;
    replay_.emplace(to_, leases_, at);
    next_compaction_ = clock_.now() + kBetweenCompactions;
    tell();
  }

  // False: try again. A change at the source delays the cutover as a write does.
  bool replicate_auth(absl::Status (AuthReplicator::*step)()) {
    const AuthStatus before = auth_.source_status();
    const bool replicated = good((auth_.*step)(), "replicating users and roles");
    if (auth_.source_status() != before && replay_) moved_on(replay_->at() >= goal_);
    return replicated;
  }

  bool compare(Revision at) {
    for (;;) {
      Comparison found;
      if (good(from_.compare(to_, at, found), "comparing source and destination")) {
        if (!found.difference.empty()) fail(options_.to_name + " " + found.difference);
        hash_ = found.hash;
        return found.difference.empty();
      }
      if (ended_) return false;
    }
  }

  void take() {
    if (!std::exchange(following_, true)) from_.follow(replay_->at() + 1);
    Transaction next;
    switch (from_.next(kBetweenOrders, next)) {
      case Next::kTransaction:
        transaction_ = std::move(next);
        return;
      case Next::kNothing:
        return;
      case Next::kBroken:
        (void)good(absl::UnavailableError(from_.reason()), options_.from_name);
        following_ = false;
        return;
      case Next::kCompacted:
        return fail(options_.from_name + " has compacted the history after revision " +
                    std::to_string(replay_->at()) + "; copy the source to " + options_.to_name +
                    " again");
    }
  }

  void replay() {
    if (!good(replay_->apply(*transaction_), options_.to_name)) return;
    transaction_.reset();
    moved_on(replay_->at() > goal_);
  }

  void duties() {
    if (clock_.now() < next_duties_) return;
    next_duties_ = clock_.now() + kBetweenDuties;
    // No key is replayed while the destination may lack the source's access control.
    while (!ended_ && !replicate_auth(&AuthReplicator::poll)) {
    }
    if (ended_ || !good(leases_.work(replay_->at()), "synchronizing leases")) return;
    if (clock_.now() >= next_compaction_) {
      next_compaction_ = clock_.now() + kBetweenCompactions;
      (void)good(from_.carry_compaction(to_, replay_->at()), "compacting the destination");
    }
    tell();
  }

  void obey() {
    switch (person_.order()) {
      case Order::kFollow:
        goal_ = 0;
        return;
      case Order::kStop:
        return stop();
      case Order::kCutOver:
        break;
    }
    if (goal_ == 0) {
      if (!good(from_.revision(goal_), options_.from_name)) goal_ = 0;
      last_replay_ = goal_reached_ = clock_.now();
      return;
    }
    if (replay_->at() >= goal_ && !transaction_) cut_over();
  }

  // At rest first, so that a comparison is not made for every revision of a busy source; leases and
  // whatever comes go on being looked after meanwhile.
  void cut_over() {
    const base::MonotonicTime now = clock_.now();
    if (now - last_replay_ < kAtRest) return;
    const Revision at = replay_->at();
    const AuthStatus auth = auth_.source_status();
    Revision source = 0;
    if (!good(leases_.look(at), "synchronizing leases") || !compare(at) ||
        !replicate_auth(&AuthReplicator::synchronize) ||
        !good(replay_->confirm(), options_.to_name) ||
        !good(from_.revision(source), options_.from_name)) {
      return;
    }
    if (source != at || auth != auth_.source_status()) return;  // it comes
    report_.revision = at;
    report_.compacted = hash_.compacted;
    report_.hash_kv = hash_.hash;
    report_.leases = leases_.size();
    end(absl::OkStatus());
  }

  // The source went on behind the revision at which it was to be left.
  void moved_on(bool past_goal) {
    last_replay_ = clock_.now();
    if (goal_ == 0 || !past_goal) goal_reached_ = last_replay_;
    if (goal_ == 0 || last_replay_ - goal_reached_ < kRestWithin) return;
    person_.not_yet(options_.from_name + " is still receiving writes: revision " +
                    std::to_string(replay_->at()) + "; stop its clients first");
    goal_ = 0;
  }

  const Options& options_;
  Origin& from_;
  Operator& person_;
  const base::Clock& clock_;
  Report& report_;
  EtcdClient to_;
  Keeper keeper_;
  Leases leases_;
  AuthReplicator auth_;
  std::optional<Replay> replay_;  // once the destination is known to hold a past of the source
  bool following_ = false;
  std::optional<Transaction> transaction_;  // the next one
  base::MonotonicTime next_duties_, next_compaction_;
  Revision goal_ = 0;  // where the source stood when the order to cut over was seen
  base::MonotonicTime last_replay_, goal_reached_;
  Hash hash_;  // the destination's, when it was last compared
  bool ended_ = false;
  absl::Status result_;
  std::string trouble_;
};

}  // namespace

absl::Status follow(const Options& options, Origin& from, Operator& person, const Seams& seams,
                    Report& out) {
  return Follower(options, from, person, seams, out).run();
}

}  // namespace keelson::migrate::live
