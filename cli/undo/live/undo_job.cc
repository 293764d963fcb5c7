#include "cli/undo/live/undo_job.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/base/waiter.h"
#include "backends/transfer/history/history.h"
#include "cli/undo/live/key_checks.h"
#include "cli/undo/live/port_reservation.h"
#include "cli/undo/live/states.h"
#include "cli/undo/past/earlier_deletions.h"
#include "cli/undo/past/server_past.h"
#include "cli/undo/plan/undo_scope.h"

namespace keelson::undo {
namespace {

using kubernetes::ObjectKey;

// Several times the default of --backup-archive-interval.
constexpr base::Duration kArchiveWait = std::chrono::seconds(20);
constexpr base::Duration kPollInterval = std::chrono::milliseconds(250);
// Each kube-apiserver learns of the writes through its watches, and must serve a definition's
// objects before the garbage collector asks for them.
constexpr base::Duration kSettleTime = std::chrono::seconds(1);
// A kubelet delays the restart of a static pod by up to five minutes.
constexpr base::Duration kResumeWait = std::chrono::minutes(6);
constexpr base::Duration kResumeHintAfter = std::chrono::seconds(20);

std::string seconds_text(base::Duration time) {
  return absl::StrCat(std::chrono::ceil<std::chrono::seconds>(time).count(), " s");
}

bool reaches(const Span& span, const backup::Target& target, Revision current) {
  if (target.time) return span.last_time >= target.time;
  return span.last >= std::min(target.revision.value_or(current), current);
}

}  // namespace

UndoJob::UndoJob(UndoOptions options, UndoDependencies dependencies)
    : options_(std::move(options)),
      with_(std::move(dependencies)),
      pause_(with_.server, with_.values, options_.root, with_.parts.random) {}

absl::Status UndoJob::resolve_aliases() {
  const std::string prefix = ObjectKey{options_.root, kubernetes::kDefinitions, "", ""}.key();
  KEELSON_RETURN_IF_ERROR(
      refresh_entries(with_.server, with_.values, {{prefix, model::prefix_end(prefix)}}, live_));
  for (history::ObjectName& name : options_.names) {
    if (kubernetes::is_built_in_type(name.type)) continue;
    const std::string word = absl::AsciiStrToLower(name.type);
    std::vector<std::string> resources;
    for (const auto& [key, entry] : live_) {
      if (entry.object == nullptr || !entry.object->definition) continue;
      if (std::ranges::count(entry.object->definition->aliases, word) > 0)
        resources.push_back(key.substr(prefix.size()));
    }
    if (resources.size() == 1) name.type = resources.front();
  }
  return absl::OkStatus();
}

// The server's own history shows what a backup that is behind lacks, unless it is compacted.
absl::Status UndoJob::check_unchanged_since(Revision backup_end) {
  const std::string behind = absl::StrCat("the backup ends at revision ", backup_end);
  const std::unique_ptr<Past> recent = make_server_past(with_.server, options_.root);
  std::vector<std::string> unused;
  KEELSON_ASSIGN_OR_RETURN(const std::vector<Span> spans, recent->list_spans(unused));
  if (spans.back().first > backup_end) {
    return absl::FailedPreconditionError(
        behind + ", so its last deletion may be an earlier one; choose a --to-revision from " +
        "`keelson history`");
  }
  const history::Selection named{.root = options_.root, .objects = options_.names};
  std::string changed;
  KEELSON_RETURN_IF_ERROR(recent->read_changes(
      spans.back(), [&](std::string_view key) { return named.matches(key); },
      [&](const Change& change) {
        if (change.revision > backup_end)
          changed = history::describe_key(change.key, options_.root);
        return changed.empty();
      }));
  if (changed.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      behind + ", and " + changed + " has changed since; to use the server's history, repeat " +
      "the command at once without --backup-url and ETCD_BACKUP_URL");
}

// Otherwise the last deletion in the backup might be an earlier one of the same name.
absl::StatusOr<std::vector<Span>> UndoJob::await_archive() {
  KEELSON_ASSIGN_OR_RETURN(const Revision current, with_.server.revision(options_.root));
  const base::MonotonicTime deadline = with_.parts.clock.now() + kArchiveWait;
  for (bool is_first = true;; is_first = false) {
    std::vector<std::string> unused;
    KEELSON_ASSIGN_OR_RETURN(std::vector<Span> spans, with_.past.list_spans(unused));
    if (!options_.waits_for_archive || reaches(spans.back(), options_.target, current))
      return spans;
    if (with_.parts.clock.now() >= deadline) {
      if (!options_.has_target()) KEELSON_RETURN_IF_ERROR(check_unchanged_since(spans.back().last));
      with_.tell(absl::StrCat("warning: the backup ends at revision ", spans.back().last,
                              ", but the server has reached ", current));
      return spans;
    }
    if (is_first) with_.tell("Waiting for the backup to have the latest changes.");
    base::Waiter().sleep(std::chrono::seconds(1));
  }
}

absl::StatusOr<backup::Target> UndoJob::choose_target() {
  KEELSON_ASSIGN_OR_RETURN(const std::vector<Span> spans, await_archive());
  if (options_.has_target()) return options_.target;
  const auto is_in_named_namespace = [&](const history::ObjectName& name) {
    return !name.is_namespace() && std::ranges::any_of(options_.names, [&](const auto& other) {
      return other.is_namespace() && other.name == name.name_space;
    });
  };
  Span moments{INT64_MAX, 0};
  for (const history::ObjectName& name : options_.names) {
    // It is named to be replaced, and may have been deleted long before or after its namespace.
    if (is_in_named_namespace(name)) continue;
    KEELSON_ASSIGN_OR_RETURN(
        const Revision moment,
        history::find_moment_before_deletion(with_.past, spans, name, options_.root, with_.values));
    moments = {std::min(moments.first, moment), std::max(moments.last, moment)};
  }
  if (moments.first != moments.last) KEELSON_RETURN_IF_ERROR(check_one_moment(spans, moments));
  return backup::Target{moments.first, std::nullopt};
}

// All objects go back to the earliest moment, which must not lose a change of a later one.
absl::Status UndoJob::check_one_moment(const std::vector<Span>& spans, const Span& moments) {
  KEELSON_ASSIGN_OR_RETURN(const std::optional<history::Row> write,
                           history::find_first_write(
                               with_.past, spans, moments,
                               {.root = options_.root, .prefixes = {options_.root}}, with_.values));
  if (!write) return absl::OkStatus();
  return absl::FailedPreconditionError("the objects were deleted at different times, and " +
                                       history::describe_key(write->key, options_.root) +
                                       " was written in between; undo them one at a time");
}

absl::Status UndoJob::refresh_live(const KeyFilter& filter, ControllerPause* pause) {
  const std::string end = model::prefix_end(options_.root);
  LiveRange range{{options_.root, end}, filter};
  if (pause != nullptr) range.keep_alive = [pause] { return pause->renew_if_due(); };
  return refresh_entries(with_.server, with_.values, range, live_);
}

absl::Status UndoJob::read_states(const backup::Target& target, const KeyFilter& filter) {
  state_.reset();
  state_ = with_.make_state();
  point_ = {};
  KEELSON_RETURN_IF_ERROR(with_.past.load(target, filter, *state_, point_));
  state_->settle();
  KEELSON_ASSIGN_OR_RETURN(past_, read_entries(*state_, with_.values));
  return refresh_live(filter, nullptr);
}

absl::StatusOr<std::string> UndoJob::find_key(const history::ObjectName& name) const {
  std::set<std::string> keys, resources;
  for (const Entries* entries : {&past_, &live_}) {
    for (const auto& [key, entry] : *entries) {
      const std::optional<ObjectKey> object = states().parse(key);
      if (!object || !name.matches(*object)) continue;
      keys.insert(key);
      resources.insert(object->resource());
    }
  }
  if (keys.size() == 1) return *keys.begin();
  if (keys.empty()) {
    return absl::NotFoundError(absl::StrCat("there is no ", name.describe(),
                                            ", neither now nor at revision ", point_.revision,
                                            " below ", options_.root));
  }
  return absl::FailedPreconditionError(name.type + " is ambiguous: write one of " +
                                       absl::StrJoin(resources, ", "));
}

KeyFilter UndoJob::planned_keys() const {
  return [this](std::string_view key) { return undo_reads(request_, options_.root, key); };
}

std::optional<Revision> UndoJob::note_earlier_deletions() {
  std::vector<std::string> namespaces;
  for (const history::ObjectName& name : options_.names) {
    const Entry* past =
        find_entry(past_, ObjectKey{options_.root, kubernetes::kNamespaces, "", name.name}.key());
    // Of an opaque one, the deletion's own cascade would look like earlier deletions.
    const bool shows_its_deletion = past != nullptr && !past->is_opaque();
    if (name.is_namespace() && shows_its_deletion) namespaces.push_back(name.name);
  }
  Moment moment{point_.revision};
  if (!point_.timeline.empty()) moment.time = point_.time;
  const absl::StatusOr<EarlierDeletions> found =
      find_earlier_deletions(with_.past, states(), namespaces, moment, with_.values);
  if (!found.ok()) {
    point_.notes.push_back("earlier deletions were not looked for: " +
                           base::error_text(found.status()));
    return std::nullopt;
  }
  if (!found->note.empty()) point_.notes.push_back(found->note);
  return found->before_unfinished;
}

absl::Status UndoJob::include_unfinished_deletions() {
  const std::optional<Revision> earlier = note_earlier_deletions();
  // The search has not seen the writes of other objects.
  const bool is_within_search = std::ranges::all_of(request_.named, [&](const std::string& key) {
    const std::string_view space = states().parse(key)->related_namespace();
    return request_.named.contains(
        ObjectKey{options_.root, kubernetes::kNamespaces, "", space}.key());
  });
  if (!earlier || !is_within_search) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(read_states({*earlier, std::nullopt}, planned_keys()));
  note_earlier_deletions();
  return absl::OkStatus();
}

absl::Status UndoJob::prepare() {
  KEELSON_RETURN_IF_ERROR(resolve_aliases());
  KEELSON_ASSIGN_OR_RETURN(const backup::Target target, choose_target());
  // Only the keys tell the resource of a name, and whether it has a namespace.
  UndoRequest guess;
  for (const history::ObjectName& name : options_.names)
    guess.named.insert(
        ObjectKey{options_.root, kubernetes::kNamespaces, "", name.name_space}.key());
  const history::Selection named{.root = options_.root, .objects = options_.names};
  KEELSON_RETURN_IF_ERROR(read_states(target, [&](std::string_view key) {
    return undo_reads(guess, options_.root, key) || named.matches(key);
  }));
  for (const history::ObjectName& name : options_.names) {
    KEELSON_ASSIGN_OR_RETURN(std::string key, find_key(name));
    request_.named.insert(std::move(key));
  }
  if (reads_all_namespaces(request_, options_.root))
    KEELSON_RETURN_IF_ERROR(read_states(target, planned_keys()));
  request_.mistake = options_.has_target() ? Mistake::kChange : Mistake::kDeletion;
  if (!options_.has_target()) KEELSON_RETURN_IF_ERROR(include_unfinished_deletions());
  KEELSON_RETURN_IF_ERROR(
      find_readability(with_.server, with_.values, options_.root, live_, past_));
  plan_ = plan_undo(states(), request_);
  return absl::OkStatus();
}

WriteStyle UndoJob::write_style() {
  return {.threads = &with_.parts.threads,
          .pause = options_.controllers_stopped ? nullptr : &pause_};
}

absl::Status UndoJob::check_store() {
  std::vector<std::string> warnings;
  const absl::Status status =
      check_store_takes(*state_, plan_, write_style(), with_.server, warnings);
  for (const std::string& warning : warnings) with_.tell("warning: " + warning);
  return status;
}

absl::Status UndoJob::check_controllers() {
  KEELSON_ASSIGN_OR_RETURN(const PauseEvidence evidence, pause_.gather_evidence());
  return options_.controllers_stopped ? judge_stopped(evidence) : judge_pause(evidence);
}

// The controllers have gone on since the first plan, and may have deleted more.
absl::Status UndoJob::plan_again_and_write(absl::FunctionRef<void()> before_writing,
                                           UndoOutcome& outcome) {
  const WriteStyle style = write_style();
  request_.confirmed = overwritten_by(plan_, live_);
  KEELSON_RETURN_IF_ERROR(refresh_live(planned_keys(), style.pause));
  plan_ = plan_undo(states(), request_);
  KEELSON_ASSIGN_OR_RETURN(outcome.revision_before, with_.server.revision(options_.root));
  before_writing();
  const std::string unreserved = reserve_node_ports(states(), plan_, with_.values, with_.server);
  if (!unreserved.empty()) with_.tell("warning: " + unreserved);
  size_t done = 0;
  std::vector<std::string> conflicts;
  const auto report = [&](const Step& step, WriteOutcome result) {
    if (result == WriteOutcome::kConflict) conflicts.push_back(step.key);
    with_.progress("writing", ++done, plan_.steps.size());
  };
  KEELSON_RETURN_IF_ERROR(
      write_plan(plan_, {*state_, live_, with_.values}, style, with_.server, report));
  outcome.conflicts = std::move(conflicts);
  return absl::OkStatus();
}

absl::Status UndoJob::write(absl::FunctionRef<void()> before_writing, UndoOutcome& outcome) {
  if (options_.controllers_stopped) return plan_again_and_write(before_writing, outcome);
  paused_at_ = with_.parts.clock.now();
  KEELSON_ASSIGN_OR_RETURN(const base::Duration last_term, pause_.take());
  with_.tell("Pausing kube-controller-manager, which takes " + seconds_text(last_term) + ".");
  absl::Status status = pause_.hold_for(last_term);
  if (status.ok()) status = plan_again_and_write(before_writing, outcome);
  if (status.ok()) status = pause_.hold_for(kSettleTime);
  status.Update(pause_.release());
  return status;
}

absl::Status UndoJob::await_controllers(UndoOutcome& outcome) {
  const base::Clock& clock = with_.parts.clock;
  const base::MonotonicTime released = clock.now();
  for (bool has_hinted = false;; base::Waiter().sleep(kPollInterval)) {
    KEELSON_ASSIGN_OR_RETURN(const bool have_resumed, pause_.have_resumed());
    if (have_resumed) break;
    if (clock.now() - released > kResumeWait) {
      return absl::DeadlineExceededError("no kube-controller-manager has resumed: start it");
    }
    if (clock.now() - released > kResumeHintAfter && !std::exchange(has_hinted, true))
      with_.tell("kube-controller-manager has exited. If nothing restarts it, start it now.");
  }
  outcome.pause = clock.now() - paused_at_;
  with_.tell("The controllers run again after " + seconds_text(*outcome.pause) +
             ". Checking the objects in " + seconds_text(options_.check_time) + ".");
  base::Waiter().sleep(options_.check_time);
  return absl::OkStatus();
}

absl::Status UndoJob::check_survival(UndoOutcome& outcome) {
  if (!options_.controllers_stopped) KEELSON_RETURN_IF_ERROR(await_controllers(outcome));
  const Entries before = live_;
  KEELSON_RETURN_IF_ERROR(refresh_live(planned_keys(), nullptr));
  outcome.losses = find_losses(states(), plan_);
  for (std::string& key : find_relapses(states(), plan_, before)) {
    const bool was_written = std::ranges::count(outcome.conflicts, key) == 0;
    if (was_written) outcome.relapses.push_back(std::move(key));
  }
  return absl::OkStatus();
}

}  // namespace keelson::undo
