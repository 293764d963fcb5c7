// kine's table as a source.
#include <utility>

#include "api/base/status.h"
#include "cli/migrate/kine/kine_table.h"
#include "cli/migrate/source.h"

namespace keelson::migrate {

namespace {

class KineSource final : public Source {
 public:
  KineSource(Endpoint from, bool in_use, const Parts& parts)
      : from_(std::move(from)), in_use_(in_use), parts_(parts) {}

  absl::Status open() override {
    const KineUse use = in_use_ ? KineUse::kShared : KineUse::kRead;
    KEELSON_ASSIGN_OR_RETURN(table_, open_kine(from_, use, parts_));
    return base::with_context(shown(from_), check_table());
  }

  absl::Status load(State& state) override { return base::with_context(shown(from_), read(state)); }
  sql::CopySource describe() const override { return {.kine_id = in_use_ ? 0 : last_id_}; }

 private:
  absl::Status check_table() {
    KEELSON_ASSIGN_OR_RETURN(const bool exists, table_->readable());
    if (!exists) return absl::NotFoundError("table kine does not exist");
    KEELSON_ASSIGN_OR_RETURN(const bool unfinished, table_->is_unfinished());
    if (unfinished) return absl::FailedPreconditionError(std::string(kKineUnfinished));
    return in_use_ ? absl::OkStatus() : table_->check_unused();
  }

  absl::Status read(State& state) {
    KEELSON_RETURN_IF_ERROR(table_->begin_snapshot());
    KineReader reader([&](bool values, const KineVisitor& visit) {
      return in_use_ ? table_->walk_contiguous(values, visit) : table_->walk(values, visit);
    });
    KEELSON_RETURN_IF_ERROR(reader.load(state));
    KEELSON_ASSIGN_OR_RETURN(last_id_, table_->last_id());
    table_->rollback();
    // A supervisor may have restarted kine in the meantime.
    return in_use_ ? absl::OkStatus() : table_->check_unused();
  }

  const Endpoint from_;
  const bool in_use_;
  const Parts parts_;
  std::unique_ptr<KineTable> table_;
  int64_t last_id_ = 0;
};

}  // namespace

std::unique_ptr<Source> make_kine_source(const Endpoint& from, bool in_use, const Parts& parts) {
  return std::make_unique<KineSource>(from, in_use, parts);
}

}  // namespace keelson::migrate
