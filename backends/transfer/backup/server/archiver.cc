#include "backends/transfer/backup/server/archiver.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/transfer/backup/format/catalog.h"

namespace keelson::backup {

Archiver::Archiver(const Context& context, ChangeBuffer& buffer)
    : context_(context),
      buffer_(buffer),
      history_(context, buffer),
      auth_(context),
      writer_(context, history_, buffer, auth_),
      ownership_(context),
      missing_writes_(context, history_),
      election_({writer_.id(), context.options.member_name, context.options.archive_interval,
                 context.options.has_leader, context.options.shared, context.options.bug}) {}

std::optional<Tip> Archiver::tip() const {
  return election_.tip() != nullptr ? std::optional(*election_.tip()) : std::nullopt;
}

void Archiver::keep_time() {
  auth_.sample().IgnoreError();  // the next sample dates the change just as early
  history_.synchronize();
  ownership_.sample_raft_state();
}

absl::Status Archiver::step(Demand demand, absl::Time broken_at) {
  const StepRequest request{demand, has_changes_at_stop(demand), broken_at};
  if (election_.begin_step(request) == StepStart::kSkip) return absl::OkStatus();
  if (absl::Status status = run(demand); !status.ok()) {
    election_.on_failure();
    return status;
  }
  return finish(election_.end_step(/*has_buffered_changes=*/buffer_.bytes() > 0));
}

// The answer takes a sample of the users and roles, so it is obtained only where it matters.
bool Archiver::has_changes_at_stop(Demand demand) {
  if (demand != Demand::kStop) return false;
  const Tip* last = election_.tip();
  return last != nullptr && writer_.has_changes(last->head);
}

absl::Status Archiver::run(Demand demand) {
  constexpr int kMaxActions = 16;  // twice as many as it takes to leave a timeline and start one
  ownership_.sample_raft_state();
  if (location().empty()) KEELSON_RETURN_IF_ERROR(ownership_.locate());
  for (int i = 0; i < kMaxActions; ++i) {
    Observation seen;
    seen.demand = demand;
    seen.went_back = buffer_.take_went_back();
    if (!seen.went_back) KEELSON_RETURN_IF_ERROR(observe(seen));
    if (seen.went_back) {
      auth_.clear();
      missing_writes_.on_went_back();
    }
    const Action action = election_.decide(seen);
    if (const Tip* now = election_.tip()) buffer_.trim(now->head.revision);
    if (const Tip* own = election_.own_timeline()) timeline_is_encrypted_ = own->head.encrypted;
    KEELSON_RETURN_IF_ERROR(refuse_plaintext(action));
    KEELSON_RETURN_IF_ERROR(execute(action, seen));
    if (!action.ends_step()) continue;
    const Tip* own = election_.own_timeline();
    return own != nullptr ? record_timeline(*own) : absl::OkStatus();
  }
  return absl::AbortedError("the timelines keep changing; check what else writes to --backup-url");
}

absl::Status Archiver::record_timeline(const Tip& own) {
  KEELSON_RETURN_IF_ERROR(ownership_.record(own));
  // The first heartbeat follows the review, which asks whether an operator has chosen the store.
  MemberState* state = context_.options.state;
  if (state != nullptr && own.head.heartbeats > 0) state->set_timeline(own.timeline);
  return absl::OkStatus();
}

// Below a mount point whose volume is missing, a new timeline would look like a healthy backup.
absl::Status Archiver::refuse_emptied_destination(Demand demand) const {
  const MemberState* state = context_.options.state;
  const bool had_timeline = state != nullptr && !state->timeline().empty();
  if (!had_timeline || demand == Demand::kBackup) return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(const auto timelines, list_timelines(context_.objects));
  if (!timelines.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the destination is empty, but this member has had the timeline " + state->timeline() +
      " in it: mount its volume, or run `keelson backup now` if it was emptied on purpose");
}

// While encryption is enabled one member at a time, those that lack it leave the backups to the
// others. A configuration that encrypts nothing is the operator's request for plaintext.
absl::Status Archiver::refuse_plaintext(const Action& action) const {
  const bool writes_values = action.kind == Action::kAdvance || action.kind == Action::kAppend ||
                             action.kind == Action::kMerge || action.kind == Action::kClaim;
  if (!writes_values || !timeline_is_encrypted_ || context_.key_manager.configured())
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the backups are encrypted, and this member would write them in plaintext: start it with "
      "--encryption-config");
}

absl::Status Archiver::finish(StepEnd end) {
  switch (end) {
    case StepEnd::kNothing:
      break;
    case StepEnd::kRefreshWarnings:
      KEELSON_CHECK(election_.tip() != nullptr, "the warnings are those of a timeline");
      // After a failure the warnings stay as they are, and the next step tries again.
      missing_writes_.refresh(*election_.tip()).IgnoreError();
      break;
    case StepEnd::kRelease:
      return execute({Action::kRelease}, Observation());
    case StepEnd::kReportUnarchived:
      return absl::UnavailableError(
          "this member has not found or started a timeline yet; another member, or this one after "
          "its next start, has to archive them");
  }
  return absl::OkStatus();
}

absl::Status Archiver::observe(Observation& seen) {
  const base::Clock& clock = context_.runtime.clock;
  if (election_.tip() == nullptr) KEELSON_RETURN_IF_ERROR(refuse_emptied_destination(seen.demand));
  if (const std::optional<SearchScope> scope = election_.due_search(clock.now(), seen.demand)) {
    KEELSON_ASSIGN_OR_RETURN(seen.search, search_timelines(context_, history_, ownership_, *scope));
  }
  if (election_.tip() != nullptr && !(seen.search && seen.search->found)) {
    KEELSON_RETURN_IF_ERROR(observe_head(*election_.tip(), seen));
  } else {
    seen.position = history_.synchronize();
    seen.has_changes = buffer_.bytes() > 0;
    if (seen.position.current && !seen.search->found && seen.search->previous.timeline.empty()) {
      KEELSON_ASSIGN_OR_RETURN(seen.search->previous.timeline, restored_from(context_));
    }
  }
  seen.now = clock.now();
  seen.self = context_.cluster.local_id();
  if (context_.options.has_leader) seen.leader = context_.store.status().leader;
  seen.members = context_.cluster.members();
  seen.encrypts = context_.key_manager.keys()->encrypts();
  seen.went_back = buffer_.take_went_back();  // the waits may have lasted through a failover
  return absl::OkStatus();
}

absl::Status Archiver::observe_head(const Tip& tip, Observation& seen) {
  seen.head = read_head(context_.objects, tip.timeline);
  seen.of_peer = written_by_peer(context_, seen.head.ok() ? *seen.head : tip.head);
  if (is_missing_or_damaged(seen.head.status())) return refuse_emptied_destination(seen.demand);
  KEELSON_RETURN_IF_ERROR(seen.head.status());
  seen.position = history_.synchronize();
  seen.match = history_.match(*seen.head, seen.position);
  if (election_.is_late(*seen.head, seen.match))
    KEELSON_RETURN_IF_ERROR(observe_late_head(tip, seen));
  const Head& head = *seen.head;
  const Revision next = head.revision + 1;
  seen.has_changes = seen.demand == Demand::kStop && writer_.has_changes(head);
  seen.has_next = history_.first_available() <= next;
  seen.has_next_time = seen.has_next && buffer_.stamps(next, next).front().exact;
  seen.confirmed = tip.confirmed;
  if (!tip.confirmed && seen.match == Match::kSame) {
    KEELSON_ASSIGN_OR_RETURN(seen.confirmed,
                             has_writer(context_.objects, tip.timeline, location()));
    seen.confirmed |= ownership_.writer_is_peer(tip.timeline, head, seen.position, true);
  }
  return absl::OkStatus();
}

absl::Status Archiver::observe_late_head(const Tip& tip, Observation& seen) {
  absl::Status last_segment;
  if (tip.head.segment)
    last_segment = Segment::read(context_.objects, tip.timeline, *tip.head.segment).status();
  switch (judge_late_head(last_segment)) {
    case LateHead::kAccept:
      return absl::OkStatus();
    case LateHead::kFail:
      return last_segment;
    case LateHead::kIgnore:
      break;
  }
  KEELSON_LOG(context_.runtime.logger, kInfo, "ignoring a late write of the backup head",
              {"timeline", tip.timeline}, {"late-writer", seen.head->writer_name},
              {"late-revision", seen.head->revision}, {"archived-revision", tip.head.revision});
  seen.head = tip.head;
  seen.of_peer = written_by_peer(context_, tip.head);
  seen.match = history_.match(tip.head, seen.position);
  return absl::OkStatus();
}

absl::Status Archiver::execute(const Action& action, const Observation& seen) {
  base::Logger& logger = context_.runtime.logger;
  std::optional<Tip> tip = this->tip();
  switch (action.kind) {
    case Action::kWait:
    case Action::kRetry:
    case Action::kObserve:
      break;
    case Action::kRefuse:
      return action.reason;
    case Action::kAdvance:
      KEELSON_CHECK(tip.has_value(), "there is a timeline to advance");
      return advance(*std::move(tip), seen.position);
    case Action::kMerge:
      KEELSON_RETURN_IF_ERROR(merge(*tip, *seen.search->found, seen.position));
      [[fallthrough]];
    case Action::kRelease:
      KEELSON_CHECK(active(), "only the writer releases a timeline");
      KEELSON_RETURN_IF_ERROR(writer_.release(*tip));
      election_.on_written(*std::move(tip));
      break;
    case Action::kAppend:
      KEELSON_CHECK(seen.demand == Demand::kStop, "a follower writes segments only at its stop");
      return writer_.append_only(*tip, seen.position);
    case Action::kJoined:
      KEELSON_LOG(logger, kInfo, "found a backup timeline with this member's history",
                  {"timeline", tip->timeline}, {"archived-revision", tip->head.revision});
      break;
    case Action::kLeft:
      if (absl::IsDataLoss(action.reason)) context_.counters.gaps.add();
      KEELSON_LOG(
          logger, kWarn, "leaving the backup timeline", {"timeline", action.timeline},
          {"reason", base::error_text(action.reason)},
          {"advice", "expected after a restore, a copy or a move; otherwise check the reason"});
      break;
    case Action::kClaim: {
      KEELSON_ASSIGN_OR_RETURN(const std::string name,
                               writer_.claim(seen.position.time, action.timeline, location()));
      election_.on_claimed(name);
      break;
    }
    case Action::kWithdraw:  // a claim that stays expires
      context_.objects.remove(writer_path(action.timeline, location())).IgnoreError();
      break;
    case Action::kCreate:
      return create(action, seen.position);
  }
  return absl::OkStatus();
}

absl::Status Archiver::advance(Tip tip, const Position& position) {
  // Only a member that is current writes a heartbeat, so each one follows a review.
  if (position.current) KEELSON_RETURN_IF_ERROR(missing_writes_.review(tip, location()));
  if (tip.head.writer_id != writer_.id()) {
    KEELSON_LOG(context_.runtime.logger, kInfo, "taking over backups", {"timeline", tip.timeline},
                {"previous-writer", tip.head.writer_name});
  }
  absl::Status status = writer_.advance(tip, position);
  election_.on_written(std::move(tip));
  return status;
}

// Only the older timeline can restore the revisions before the first full backup of `newer`.
absl::Status Archiver::merge(Tip& tip, const Tip& newer, Position position) {
  KEELSON_LOG(context_.runtime.logger, kInfo, "merging backup timelines that started together",
              {"timeline", tip.timeline}, {"merged-into", newer.timeline});
  position.revision = newer.head.revision;
  position.current = false;
  if (tip.head.revision < position.revision && history_.match(tip.head, position) == Match::kSame)
    KEELSON_RETURN_IF_ERROR(writer_.advance(tip, position));
  tip.head.merged_into = newer.timeline;
  return absl::OkStatus();
}

absl::Status Archiver::create(const Action& action, const Position& position) {
  absl::StatusOr<Tip> tip = writer_.create(action.timeline, position, action.parent);
  if (!tip.ok() && absl::IsNotFound(read_head(context_.objects, action.timeline).status()))
    election_.on_claimed(action.timeline);
  KEELSON_RETURN_IF_ERROR(tip.status());
  election_.on_created(*std::move(tip));
  KEELSON_LOG(context_.runtime.logger, kInfo, "started a new backup timeline",
              {"timeline", action.timeline}, {"revision", position.revision},
              {"parent", action.parent.timeline});
  if (!action.reason.ok()) {
    context_.counters.gaps.add();
    KEELSON_LOG(context_.runtime.logger, kWarn, base::error_text(action.reason));
  }
  return absl::OkStatus();
}

}  // namespace keelson::backup
