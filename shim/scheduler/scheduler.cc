#include "shim/scheduler/scheduler.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "api/base/check.h"
#include "api/kubernetes/keys.h"

namespace keelson::scheduler {
namespace {

constexpr size_t kBytesPerSeat = 16 << 10;
constexpr int64_t kKeysPerSeat = 8;
// Enough to keep a slow disk busy; etcd takes 5,000 proposals. More would only wait in the log,
// where nothing can overtake.
constexpr int64_t kTotalSeats = 4096;

int64_t seats_of(const Work& work) {
  if (work.is_list()) return 1;
  return 1 + static_cast<int64_t>(work.bytes / kBytesPerSeat) + work.keys / kKeysPerSeat;
}

Lane::Options small_requests(const char* name, const Scheduler::Options& options) {
  const auto max_queued_bytes = static_cast<int64_t>(options.max_queued_bytes);
  return {.name = name,
          // The store rejects what exceeds its own limit, whoever the caller is.
          .total_seats = std::min<int64_t>(kTotalSeats, max_queued_bytes / 2 / kBytesPerSeat),
          .max_queued_bytes = max_queued_bytes,
          .timeout = options.request_timeout};
}

Lane::Options lists(const Scheduler::Options& options) {
  return {.name = "list",
          .total_seats = 2 * static_cast<int64_t>(std::max<size_t>(options.cores, 2)),
          .seat_lifetime = std::chrono::seconds(1),
          .max_queued_bytes = static_cast<int64_t>(options.max_queued_bytes),
          .timeout = std::chrono::minutes(1)};  // kube-apiserver's own
}

auto post_to(base::Executor& executor) {
  return [&executor](base::Duration delay, base::Executor::Job job) {
    executor.post({.delay = delay}, std::move(job));
  };
}

}  // namespace

Caller::Caller(std::string_view user, const base::Peer& peer)
    : name(!user.empty()              ? user
           : peer.common_name.empty() ? peer.address
                                      : peer.common_name),
      id(std::hash<std::string_view>()(name)) {}

Scheduler::Scheduler(const Options& options, const base::Runtime& runtime)
    : options_(options),
      clock_(runtime.clock),
      logger_(runtime.logger),
      dispatcher_(runtime.threads, clock_, {"scheduler"}),
      list_readers_(runtime.threads, clock_, {"list", std::max<size_t>(options.cores / 2, 2)}),
      writes_(small_requests("write", options), {clock_, runtime.metrics, post_to(dispatcher_)}),
      gets_(small_requests("get", options), {clock_, runtime.metrics, post_to(dispatcher_)}),
      lists_(lists(options), {clock_, runtime.metrics, post_to(list_readers_)}) {
  KEELSON_CHECK(options.cores > 0, "the options are complete");
}

Ticket Scheduler::try_start(CallerId caller, const Work& work) {
  return work.is_list() ? Ticket() : lane_of(work).try_start(caller, seats_of(work));
}

void Scheduler::enqueue(const Caller& caller, const Work& work, Job job) {
  const std::string_view resource = kubernetes::split_key(work.key).resource;
  const Lane::Request request{caller.id, seats_of(work), std::hash<std::string_view>()(resource),
                              static_cast<int64_t>(work.bytes)};
  const base::Duration now = clock_.now().since_start;
  base::Duration due = next_warning_;
  // The names belong to the request, which may be gone once it is queued.
  const std::string name(now < due ? "" : caller.name), prefix(now < due ? "" : resource);
  if (!lane_of(work).enqueue(request, std::move(job)) || now < due) return;
  if (!next_warning_.compare_exchange_strong(due, now + std::chrono::minutes(1))) return;
  KEELSON_LOG(logger_, kWarn, "rejecting requests of a caller that overloads this member",
              {"caller-name", name}, {"prefix", prefix});
}

void Scheduler::stop() {
  for (Lane* lane : {&writes_, &gets_, &lists_}) lane->stop();
  dispatcher_.stop();
  list_readers_.stop();
}

}  // namespace keelson::scheduler
