// kine's table as a destination. It is marked as unfinished until it has been verified.
#include <functional>
#include <utility>
#include <vector>

#include "api/base/status.h"
#include "cli/migrate/claim.h"
#include "cli/migrate/destination.h"
#include "cli/migrate/kine/kine_table.h"

namespace keelson::migrate {

namespace {

constexpr size_t kWriteBatchBytes = size_t{1} << 20;

class KineDestination final : public Destination {
 public:
  KineDestination(Endpoint to, const Parts& parts)
      : to_(std::move(to)), parts_(parts), created_(parts) {}
  ~KineDestination() override {
    if (!must_unmark_) return;
    absl::StatusOr<std::unique_ptr<KineTable>> table = open_kine(to_, KineUse::kCreate, parts_);
    const absl::Status status = table.ok() ? (*table)->abandon(new_table_) : table.status();
    if (status.ok()) created_.remove();
    warn_if_still_marked(parts_, status);
  }

  // Disconnects again, because the source may be in the same SQLite file.
  absl::Status prepare() override {
    if (to_.kind == Kind::kKineSqlite) created_.add(to_.place);
    KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<KineTable> table,
                             open_kine(to_, KineUse::kCreate, parts_));
    return base::with_context(shown(to_), claim(*table));
  }

  absl::Status expect(const State& state, Fingerprint& out) override {
    KineWriter writer(state);
    KEELSON_RETURN_IF_ERROR(writer.plan(note_));
    KineReader reader([&](bool, const KineVisitor& visit) {
      writer.walk(visit);
      return absl::OkStatus();
    });
    State::Options options = state.options();
    options.leaderless = false;
    options.progress = nullptr;
    State expected(std::move(options));
    KEELSON_RETURN_IF_ERROR(reader.load(expected));
    expected.settle();
    out = expected.fingerprint();
    return absl::OkStatus();
  }
  std::string note() const override { return note_; }

  absl::Status write(const State& state, const ProgressFn& progress) override {
    KEELSON_ASSIGN_OR_RETURN(table_, open_kine(to_, KineUse::kCreate, parts_));
    must_unmark_ = false;
    return base::with_context(shown(to_), write_rows(state, progress));
  }

  absl::Status read_back(State& state) override {
    KineReader reader(std::bind_front(&KineTable::walk, table_.get()));
    return base::with_context(shown(to_), reader.load(state));
  }

  absl::Status finish() override { return base::with_context(shown(to_), table_->commit()); }

 private:
  absl::Status claim(KineTable& table) {
    KEELSON_RETURN_IF_ERROR(table.check_unused());
    KEELSON_ASSIGN_OR_RETURN(const bool exists, table.exists());
    KEELSON_ASSIGN_OR_RETURN(const bool marked, table.is_unfinished());
    KEELSON_RETURN_IF_ERROR(table.mark_unfinished());
    new_table_ = !exists;
    must_unmark_ = !marked;
    return absl::OkStatus();
  }

  absl::Status write_rows(const State& state, const ProgressFn& progress) {
    KineWriter writer(state);
    KEELSON_RETURN_IF_ERROR(writer.plan(note_));
    KEELSON_RETURN_IF_ERROR(table_->begin_write());
    KEELSON_RETURN_IF_ERROR(table_->check_empty());
    KEELSON_RETURN_IF_ERROR(table_->set_unfinished(false));
    Progress done{Phase::kWrite, 0, 0, static_cast<uint64_t>(state.engine().live_row_bytes())};
    std::vector<KineRow> batch;
    uint64_t flushed_bytes = 0;
    absl::Status status;
    writer.walk([&](const KineRow& row) {
      if (!status.ok()) return;
      batch.push_back(row);
      ++done.rows;
      done.bytes += row.name.size() + row.value.size();
      if (progress) progress(done);
      if (done.bytes - flushed_bytes < kWriteBatchBytes) return;
      status = table_->insert(batch);
      batch.clear();
      flushed_bytes = done.bytes;
    });
    if (!status.ok()) return status;
    if (!batch.empty()) KEELSON_RETURN_IF_ERROR(table_->insert(batch));
    return table_->fill_old_values();
  }

  const Endpoint to_;
  const Parts parts_;
  NewPaths created_;
  bool new_table_ = false, must_unmark_ = false;
  std::unique_ptr<KineTable> table_;  // from write() on
  std::string note_;
};

}  // namespace

std::unique_ptr<Destination> make_kine_destination(const Endpoint& to, const Parts& parts) {
  return std::make_unique<KineDestination>(to, parts);
}

}  // namespace keelson::migrate
