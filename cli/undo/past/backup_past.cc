#include "cli/undo/past/backup_past.h"

#include <utility>

namespace keelson::undo {
namespace {

class BackupPast final : public Past {
 public:
  BackupPast(backup::BackupReader& reader, const history::BackupOptions& options)
      : reader_(reader), named_timeline_(options.timeline), changes_(reader, options) {}

  std::string name() const override { return changes_.name(); }
  bool shows_encryption() const override { return true; }

  absl::StatusOr<std::vector<Span>> list_spans(std::vector<std::string>& notes) override {
    return changes_.list_spans(notes);
  }
  absl::Status read_base(const Span& span, const KeyFilter& filter, ChangeVisitor visit) override {
    return changes_.read_base(span, filter, visit);
  }
  absl::Status read_changes(const Span& span, const KeyFilter& filter,
                            ChangeVisitor visit) override {
    return changes_.read_changes(span, filter, visit);
  }

  absl::Status load(const backup::Target& target, const KeyFilter& filter, migrate::State& state,
                    backup::RestoreReport& point) override {
    // A revision that was found in the spans is one of their timeline.
    const bool follows_spans = target.revision && !changes_.listed_timeline().empty();
    backup::RestoreOptions options{
        .timeline = follows_spans ? changes_.listed_timeline() : named_timeline_,
        .target = target,
        .bump = 0,
        .only = filter};
    return backup::BackupSource(reader_, std::move(options), point).load(state);
  }

 private:
  backup::BackupReader& reader_;
  const std::string named_timeline_;
  history::BackupChanges changes_;
};

}  // namespace

std::unique_ptr<Past> make_backup_past(backup::BackupReader& reader,
                                       const history::BackupOptions& options) {
  return std::make_unique<BackupPast>(reader, options);
}

}  // namespace keelson::undo
