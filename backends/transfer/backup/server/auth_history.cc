#include "backends/transfer/backup/server/auth_history.h"

#include <utility>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/contract/formats/auth_rows.h"

namespace keelson::backup {

namespace {

using backends::Bucket;

std::string auth_mark(uint64_t revision, bool enabled) {
  return std::to_string(revision) + (enabled ? " enabled" : " disabled");
}

void read_auth(const backends::CheckpointSource& source, AuthState& out) {
  uint64_t revision = 1;
  for (Bucket bucket : kAuthBuckets) {
    source.rows(bucket, [&](std::string_view key, std::string_view value) {
      if (bucket == Bucket::kAuth && key == backends::kAuthRevisionKey && value.size() == 8)
        revision = base::load_be64(value.data());
      out.rows.add(bucket, key, value);
      return true;
    });
  }
  out.ignored_force_disable =
      backends::find_row(source, Bucket::kMeta, backends::kIgnoredForceDisableKey).value_or("");
  out.mark = auth_mark(revision, backends::auth_enabled(source));
  out.index = source.index();
}

}  // namespace

absl::Status AuthHistory::sample() {
  constexpr size_t kMaxBytes = size_t{8} << 20;
  model::Store& store = context_.store;
  base::Lock lock(mutex_);
  const absl::Time time = wall_time(context_.runtime.clock);
  const Revision revision = store.published_revision();
  if (states_.empty() ||
      states_.back()->mark != auth_mark(store.auth_revision(), store.auth_required())) {
    auto state = std::make_shared<AuthState>();
    KEELSON_RETURN_IF_ERROR(context_.state.read_state([&](const auto& source, auto) {
      read_auth(source, *state);
      return absl::OkStatus();
    }));
    // The store shows a change of the mark just before it publishes the rows.
    if (!states_.empty() && states_.back()->mark == state->mark) return absl::OkStatus();
    state->revision = sampled_revision_;
    state->time = sampled_time_;
    bytes_ += state->rows.bytes();
    states_.push_back(std::move(state));
    for (; bytes_ > kMaxBytes && states_.size() > 1; states_.pop_front())
      bytes_ -= states_.front()->rows.bytes();
  }
  sampled_revision_ = revision;
  sampled_time_ = time;
  return absl::OkStatus();
}

std::vector<std::shared_ptr<const AuthState>> AuthHistory::after(Index index) const {
  base::Lock lock(mutex_);
  std::vector<std::shared_ptr<const AuthState>> out;
  for (const auto& state : states_) {
    if (state->index > index) out.push_back(state);
  }
  return out;
}

void AuthHistory::clear() {
  base::Lock lock(mutex_);
  states_.clear();
  bytes_ = 0;
}

}  // namespace keelson::backup
