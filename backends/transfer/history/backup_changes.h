// The changes in one timeline of a continuous backup. Each full backup begins a span.
#pragma once

#include <span>
#include <string>
#include <utility>
#include <vector>

#include "backends/transfer/backup/reader/backup_reader.h"
#include "backends/transfer/backup/reader/timeline_choice.h"
#include "backends/transfer/history/change_source.h"

namespace keelson::history {

struct BackupOptions {
  std::string timeline = {};  // "": see backup::choose_timeline()
  // Which timeline list_spans() is about, if there are several.
  backup::Target timeline_of = {};
  // False: no full backup is downloaded, which needs its size in $TMPDIR.
  bool with_base = true;
  absl::Time since = absl::InfinitePast();  // without a base, earlier changes need not be read
};

class BackupChanges final : public ChangeSource {
 public:
  // `reader` must outlive it.
  BackupChanges(backup::BackupReader& reader, BackupOptions options)
      : reader_(reader), options_(std::move(options)) {}

  std::string name() const override { return "the backup"; }
  absl::StatusOr<std::vector<Span>> list_spans(std::vector<std::string>& notes) override;
  absl::Status read_base(const Span& span, const KeyFilter& filter, ChangeVisitor visit) override;
  absl::Status read_changes(const Span& span, const KeyFilter& filter,
                            ChangeVisitor visit) override;

  // The timeline of the last list_spans(); "" before the first.
  const std::string& listed_timeline() const { return timeline_.name; }

 private:
  absl::StatusOr<const backup::Timeline*> choose_timeline(
      std::span<const backup::Timeline> timelines) const;
  backup::FullName full_of(const Span& span) const;
  absl::StatusOr<bool> read_segment(backup::Segment& segment, const Span& span,
                                    const KeyFilter& filter, ChangeVisitor visit);

  backup::BackupReader& reader_;
  const BackupOptions options_;
  backup::Timeline timeline_;
};

}  // namespace keelson::history
