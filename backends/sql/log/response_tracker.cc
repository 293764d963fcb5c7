#include "backends/sql/log/response_tracker.h"

#include <utility>

#include "backends/sql/driver/forwarding.h"

namespace keelson::sql {

namespace {

// It overrides the calls that ask the server on every engine.
class TrackedSession final : public ForwardingSession {
 public:
  TrackedSession(const Dialect& dialect, std::unique_ptr<Session> inner, ResponseTracker& tracker)
      : ForwardingSession(dialect, std::move(inner)), tracker_(tracker) {}

  absl::StatusOr<int64_t> run(std::string_view sql, Params params, RowFn row) override {
    return noted(inner_->run(sql, params, row));
  }
  absl::Status begin(Isolation isolation) override { return noted(inner_->begin(isolation)); }
  absl::Status commit() override { return noted(inner_->commit()); }
  absl::StatusOr<Position> append(const Append& batch) override {
    return noted(inner_->append(batch));
  }
  absl::StatusOr<bool> lock(bool wait) override { return noted(inner_->lock(wait)); }
  absl::StatusOr<ServerIdentity> identify() override { return noted(inner_->identify()); }

 private:
  void note(const absl::Status& status) {
    if (status.code() != kConnectionLost) tracker_.note_response();
  }
  absl::Status noted(absl::Status status) {
    note(status);
    return status;
  }
  template <class T>
  absl::StatusOr<T> noted(absl::StatusOr<T> result) {
    note(result.status());
    return result;
  }

  ResponseTracker& tracker_;
};

}  // namespace

std::unique_ptr<Session> ResponseTracker::track(std::unique_ptr<Session> session) {
  const Dialect& dialect = session->dialect();
  return std::make_unique<TrackedSession>(dialect, std::move(session), *this);
}

}  // namespace keelson::sql
