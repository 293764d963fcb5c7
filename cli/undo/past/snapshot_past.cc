#include "cli/undo/past/snapshot_past.h"

#include <algorithm>
#include <utility>

#include "api/base/status.h"
#include "api/model/key_row.h"
#include "backends/transfer/history/file_changes.h"
#include "cli/migrate/snapshot_file.h"

namespace keelson::undo {
namespace {

absl::StatusOr<Span> find_span(native::CheckpointFile& file) {
  const auto revision_of = [](std::string_view row_key) {
    return model::parse_row_id(row_key).value_or(model::RowId()).main;
  };
  Span out{1, 1};
  for (const char* name : {"scheduledCompactRev", "finishedCompactRev"}) {
    const auto compacted = backends::find_row(file, backends::Bucket::kMeta, name);
    out.first = std::max(out.first, revision_of(compacted.value_or("")));
  }
  file.rows(backends::Bucket::kKey, [&](std::string_view row_key, std::string_view) {
    out.last = revision_of(row_key);
    return true;
  });
  KEELSON_RETURN_IF_ERROR(file.failure());
  out.last = std::max(out.first, out.last);
  return out;
}

class SnapshotPast final : public Past {
 public:
  SnapshotPast(std::string path, migrate::OpenSnapshot file, backup::Unwrap unwrap)
      : path_(std::move(path)), file_(std::move(file)), unwrap_(std::move(unwrap)) {}

  absl::Status open() {
    KEELSON_ASSIGN_OR_RETURN(keyring_, backup::keyring_of(*file_.rows, path_));
    const absl::StatusOr<Span> span = find_span(*file_.rows);
    span_ = span.value_or(Span());
    return base::with_context(path_, span.status());
  }

  std::string name() const override { return "the snapshot"; }
  bool shows_encryption() const override { return !keyring_.seeds.empty(); }

  absl::StatusOr<std::vector<Span>> list_spans(std::vector<std::string>&) override {
    return std::vector{span_};
  }

  absl::Status read_base(const Span& span, const KeyFilter& filter, ChangeVisitor visit) override {
    return read_changes({0, span.first}, filter, visit);
  }

  absl::Status read_changes(const Span& span, const KeyFilter& filter,
                            ChangeVisitor visit) override {
    return base::with_context(
        path_, history::visit_changes({*file_.rows, decrypter()}, span, filter, visit).status());
  }

  absl::Status load(const backup::Target& target, const KeyFilter& filter, migrate::State& state,
                    backup::RestoreReport& point) override {
    KEELSON_ASSIGN_OR_RETURN(point.revision, revision_within(span_, target, name()));
    point.full_path = path_;
    backup::SelectedRows rows(*file_.rows, decrypter(), filter, point.revision);
    return base::with_context(path_, state.install(rows));
  }

 private:
  backup::RowDecrypter decrypter() const { return {unwrap_, keyring_, path_}; }

  const std::string path_;
  const migrate::OpenSnapshot file_;
  const backup::Unwrap unwrap_;
  crypt::Keyring keyring_;
  Span span_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Past>> open_snapshot_past(const std::string& path,
                                                         bool skip_hash_check,
                                                         const crypt::KeyManagerOptions& encryption,
                                                         const migrate::Parts& parts) {
  KEELSON_ASSIGN_OR_RETURN(migrate::OpenSnapshot file,
                           migrate::open_snapshot(path, skip_hash_check, false, parts));
  auto out = std::make_unique<SnapshotPast>(
      path, std::move(file),
      backup::unwrap_with_configuration(encryption, migrate::key_manager_deps(parts)));
  KEELSON_RETURN_IF_ERROR(out->open());
  return out;
}

}  // namespace keelson::undo
