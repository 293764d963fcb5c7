// One run of `keelson undo`: finds the moment, plans, writes while the controllers are paused, and
// checks the result. The calls block. One thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backends/transfer/history/selection.h"
#include "cli/undo/live/controller_pause.h"
#include "cli/undo/live/plan_writer.h"
#include "cli/undo/past/past.h"
#include "cli/undo/plan/undo_plan.h"

namespace keelson::undo {

struct UndoOptions {
  std::vector<history::ObjectName> names;  // at least one
  std::string root;       // kube-apiserver's --etcd-prefix, from kubernetes::storage_root()
  backup::Target target;  // neither a time nor a revision: before the last deletion
  bool waits_for_archive = false;  // the past is a backup that the server is writing
  bool controllers_stopped = false;
  base::Duration check_time{0};  // how long the controllers run before the objects are checked

  bool has_target() const { return target.revision || target.time; }
};

// The references outlive the job.
struct UndoDependencies {
  Past& past;
  Server& server;
  const ValueReader& values;
  migrate::Parts parts;
  std::function<std::unique_ptr<migrate::State>()> make_state;
  std::function<void(const std::string& sentence)> tell;  // what it is doing or waiting for
  backup::ProgressFn progress;
};

struct UndoOutcome {
  Revision revision_before = 0;  // of the server, before the first write; 0 if none was tried
  std::optional<base::Duration> pause;  // until a controller manager led again
  std::vector<std::string> conflicts;   // keys that clients changed meanwhile
  std::vector<std::string> losses;      // see find_losses()
  std::vector<std::string> relapses;    // see find_relapses()
};

class UndoJob {
 public:
  UndoJob(UndoOptions options, UndoDependencies dependencies);

  // Writes nothing. NotFound if a name is in neither state.
  absl::Status prepare();

  // The following REQUIRE: prepare() succeeded.
  const backup::RestoreReport& point() const { return point_; }
  const UndoRequest& request() const { return request_; }
  // write() plans again, and changes both.
  const Plan& plan() const { return plan_; }
  States states() const { return {past_, live_, options_.root}; }

  // Fails like check_store_takes(). Writes nothing.
  absl::Status check_store();
  // Fails like judge_pause() or judge_stopped(). Writes nothing.
  absl::Status check_controllers();
  // Calls `before_writing` once the final plan is made. Ends the pause, also after an error.
  // REQUIRES: both checks succeeded.
  absl::Status write(absl::FunctionRef<void()> before_writing, UndoOutcome& outcome);
  // Waits for the controllers, and looks for the objects. REQUIRES: write() succeeded.
  absl::Status check_survival(UndoOutcome& outcome);

 private:
  absl::Status resolve_aliases();
  absl::Status check_unchanged_since(Revision backup_end);
  absl::StatusOr<std::vector<Span>> await_archive();
  absl::StatusOr<backup::Target> choose_target();
  absl::Status check_one_moment(const std::vector<Span>& spans, const Span& moments);
  absl::Status read_states(const backup::Target& target, const KeyFilter& filter);
  absl::Status refresh_live(const KeyFilter& filter, ControllerPause* pause);
  absl::StatusOr<std::string> find_key(const history::ObjectName& name) const;
  KeyFilter planned_keys() const;
  // Returns EarlierDeletions::before_unfinished.
  std::optional<Revision> note_earlier_deletions();
  absl::Status include_unfinished_deletions();
  WriteStyle write_style();
  absl::Status plan_again_and_write(absl::FunctionRef<void()> before_writing, UndoOutcome& outcome);
  absl::Status await_controllers(UndoOutcome& outcome);

  UndoOptions options_;
  const UndoDependencies with_;
  ControllerPause pause_;
  base::MonotonicTime paused_at_;
  std::unique_ptr<migrate::State> state_;
  backup::RestoreReport point_;
  Entries past_, live_;
  UndoRequest request_;
  Plan plan_;
};

}  // namespace keelson::undo
