#include "backends/transfer/backup/server/start_review.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "api/base/status.h"
#include "api/base/waiter.h"
#include "backends/transfer/backup/format/catalog.h"
#include "backends/transfer/backup/server/missing_writes_monitor.h"

namespace keelson::backup {

namespace {
// Enough for S3 with new credentials and connections.
constexpr base::Duration kSurveyTimeout = std::chrono::seconds(4);
constexpr base::Duration kMinSurveyInterval = std::chrono::milliseconds(200);
}  // namespace

StartReview::StartReview(const Context& context, ChangeBuffer& buffer, StartThread start_thread)
    : context_(context),
      state_(*context.options.state),
      history_(context, buffer),
      start_thread_(std::move(start_thread)) {}

absl::StatusOr<StartReview::Survey> StartReview::read_timelines(const Context& context) {
  objects::ObjectStore& objects = context.objects;
  KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, list_timelines(objects));
  Survey out;
  for (const std::string& name : names) {
    absl::StatusOr<Head> head = read_head(objects, name);
    const absl::StatusOr<bool> same_place =
        head.ok() ? was_written_from(objects, name, "", context.options.place) : head.status();
    if (is_unusable(same_place.status())) continue;
    KEELSON_RETURN_IF_ERROR(same_place.status());
    if (!*same_place && cluster_of_timeline(name) != context.cluster.cluster_id()) continue;
    KEELSON_ASSIGN_OR_RETURN(auto missing, read_usable_missing_writes(objects, name));
    out.push_back({name, *std::move(head), *same_place, std::move(missing)});
  }
  return out;
}

std::optional<StartReview::Survey> StartReview::survey() {
  using Result = absl::StatusOr<Survey>;
  const auto read = [this](base::Done<Result> done) {
    start_thread_([&context = context_, done = std::make_shared<decltype(done)>(std::move(done))] {
      std::move (*done)(read_timelines(context));
    });
  };
  Result result = base::Waiter()
                      .get<Result>(kSurveyTimeout, read)
                      .value_or(absl::DeadlineExceededError("the destination does not respond"));
  if (result.ok()) return *std::move(result);
  KEELSON_LOG(context_.runtime.logger, kWarn, "cannot compare the store with its backups yet",
              {"backup-url", context_.options.url}, {"error", base::error_text(result.status())});
  return std::nullopt;
}

absl::StatusOr<std::vector<MissingWrites>> StartReview::compare(const Survey& survey,
                                                                const Position& position,
                                                                bool was_refused) {
  std::vector<ComparedTimeline> all;
  for (const Surveyed& each : survey) {
    KEELSON_ASSIGN_OR_RETURN(const Coverage coverage,
                             history_.coverage_of(each.head, each.head.revision, position));
    all.push_back(
        {relate_timeline(context_, each.name, each.head, each.same_place), coverage, each.missing});
  }
  StoreOrigin origin = context_.options.origin();
  // A member that was restarted while it joined has its data only now.
  origin.empty = origin.empty && context_.store.published_revision() <= 1;
  // The start that was refused may have made the bump that the store has now.
  origin.noticed_loss = origin.noticed_loss || was_refused;
  return find_missing_at_start(origin, context_.options.shared, all,
                               wall_time(context_.runtime.clock));
}

UnservedStore StartReview::store_state() const {
  return {context_.cluster.cluster_id(), context_.store.published_revision()};
}

std::vector<MissingWrites> StartReview::find_missing() {
  if (state_.chosen_by_operator()) return {};
  const std::vector<MissingWrites> earlier = state_.missing_in(store_state());
  const std::optional<Survey> timelines = survey();
  if (!timelines || timelines->empty()) return earlier;
  // A member that is only behind its leader lacks nothing.
  std::vector<MissingWrites> missing;
  Position position;
  do {
    position = history_.synchronize();
    missing = compare(*timelines, position, !earlier.empty()).value_or(earlier);
  } while (!missing.empty() && !position.current && base::Waiter().sleep(kMinSurveyInterval));
  // A wait that a supervisor has cut short goes on where it was.
  for (MissingWrites& each : missing) {
    const auto known = std::ranges::find(earlier, each.timeline, &MissingWrites::timeline);
    if (known != earlier.end() && known->heartbeats == each.heartbeats) each = *known;
  }
  state_.set_missing(store_state(), missing);
  return missing;
}

std::vector<MissingWrites> StartReview::await_silence(std::vector<MissingWrites> missing) {
  while (const std::optional<Survey> timelines = survey()) {
    absl::Duration pause = absl::InfiniteDuration();
    for (const Surveyed& timeline : *timelines) {
      std::erase_if(missing, [&](const MissingWrites& each) {
        return each.timeline == timeline.name && is_served_elsewhere(each, timeline.head);
      });
      pause = std::min(pause, timeline.head.interval);
    }
    if (missing.empty()) break;
    const absl::Time end = std::ranges::min(missing, {}, &MissingWrites::warn_from).warn_from;
    const absl::Duration left = end - wall_time(context_.runtime.clock);
    if (left <= absl::ZeroDuration()) break;
    base::Waiter().sleep(
        std::max(absl::ToChronoNanoseconds(std::min(pause, left)), kMinSurveyInterval));
  }
  state_.set_missing(store_state(), missing);
  return missing;
}

}  // namespace keelson::backup
