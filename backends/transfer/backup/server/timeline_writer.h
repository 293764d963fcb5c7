// Creates a timeline, and appends this member's changes to one. One thread; the calls block on the
// destination. After an error, read the head again: a failed write may still have happened.
#pragma once

#include <string>
#include <vector>

#include "api/base/random.h"
#include "backends/transfer/backup/server/auth_history.h"
#include "backends/transfer/backup/server/local_history.h"

namespace keelson::backup {

// A shorter jump of the clock, or stop, is no TimeGap.
inline constexpr absl::Duration kMinTimeGap = absl::Minutes(1);

class TimelineWriter {
 public:
  // Takes a seed from the runtime's random source, so it must be called on that one's thread.
  TimelineWriter(const Context& context, LocalHistory& history, ChangeBuffer& buffer,
                 AuthHistory& auth);

  // The value of Head::writer_id for this process.
  const std::string& id() const { return id_; }

  // Names a timeline that sorts after `after`, and writes an empty file for `location`.
  absl::StatusOr<std::string> claim(absl::Time now, const std::string& after,
                                    const std::string& location);
  // Starts a claimed timeline at `position`. `parent` names none if its timeline is ""; its
  // heartbeats are read here.
  absl::StatusOr<Tip> create(const std::string& timeline, const Position& position, Parent parent);
  // Archives the changes up to `position` and makes this process the writer.
  // REQUIRES: the timeline holds this member's history, and tip.confirmed.
  absl::Status advance(Tip& tip, const Position& position);
  // Likewise, but leaves the head to its writer. A restore finds these segments nevertheless.
  absl::Status append_only(const Tip& tip, const Position& position);
  // Whether this member has changes of keys, users or roles that `head` lacks.
  bool has_changes(const Head& head);
  // Lets another member take over without waiting.
  absl::Status release(Tip& tip);

  static size_t segment_bytes(const Options& options) { return options.buffer_bytes / 8; }

 private:
  // Appends to `head` up to revision `to`. Calls `between` after each segment of a backlog.
  absl::Status append(const std::string& timeline, Head& head, Revision to,
                      absl::FunctionRef<absl::Status()> between);
  absl::Status append_changes(const std::string& timeline, Head& head, Revision to);
  absl::Status append_auth(const std::string& timeline, Head& head, const AuthState& state);
  // Encodes a segment that follows `head` into encoded_, and gives `name` its IDs.
  void encode(const std::string& timeline, const Head& head, SegmentName& name,
              SegmentHeader header, const backends::CheckpointSource& rows);
  absl::Status upload(const std::string& timeline, const SegmentName& name, Head& head);
  absl::Status commit(Tip& tip, Head head);

  const Context& context_;
  LocalHistory& history_;
  ChangeBuffer& buffer_;
  AuthHistory& auth_;
  base::SeededRandom random_;
  const std::string id_;
  std::string encoded_;  // reused while changes arrive fast: fresh pages cost more than the copy
  base::MonotonicTime keep_buffer_until_;
};

}  // namespace keelson::backup
