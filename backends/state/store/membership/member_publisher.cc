#include "backends/state/store/membership/member_publisher.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "api/base/etcd_version.h"
#include "backends/state/engine/extensions.h"

namespace keelson::store {

Introduction::Introduction(Common& common, AuthGuard& auth, Propose propose)
    : common_(common), auth_(auth), propose_(std::move(propose)) {}

void Introduction::take(std::atomic<Step>& step, model::Command::Body body) {
  if (step == Step::kProposed) return;
  model::Command command;
  command.body = std::move(body);
  step = Step::kProposed;
  propose(step, std::move(command));
}

void Introduction::propose(std::atomic<Step>& step, model::Command command) {
  propose_(std::move(command), [&step](model::Reply reply) {
    step = reply.error == model::Error::kNone ? Step::kDone : Step::kWaiting;
  });
}

void Introduction::go_on() {
  if (!common_.log_state.leader().has_leader() || common_.member == 0) return;
  engine::Engine& engine = common_.slot.writer();
  if (!(common_.leaderless ? settings(engine) : attributes(engine))) return;
  if (engine.cluster_version().empty()) {
    if (common_.log_state.leader().is_leader) version();
  } else if (auth_.on_caught_up()) {
    finish();
  }
}

void Introduction::version() {
  const auto& ask = common_.options.members.first_version;
  if (!ask) return take(version_, model::ClusterVersionSetRequest{base::kClusterVersion});
  if (version_ == Step::kProposed) return;
  version_ = Step::kProposed;
  ask([this](std::string version) {
    model::Command command;
    command.storage = std::make_unique<std::string>(std::move(version));
    command.body = model::ClusterVersionSetRequest{*command.storage};
    propose(version_, std::move(command));
  });
}

bool Introduction::settings(engine::Engine& engine) {
  const uint64_t level = std::max(engine::kFirstLevel, common_.database->level());
  const std::optional<model::SettingsRequest> now = engine.settings();
  if (now && now->level >= level) return true;
  const engine::EngineOptions defaults;
  model::SettingsRequest wanted = now.value_or(
      model::SettingsRequest{common_.options.min_lease_ttl_seconds, defaults.max_learners, level});
  wanted.level = level;
  take(settings_, wanted);
  return false;
}

bool Introduction::attributes(engine::Engine& engine) {
  if (attributes_ == Step::kDone) return true;
  for (const model::Member& member : engine.members()) {
    if (member.id != common_.self()) continue;
    model::MemberAttrSetRequest request{common_.self(), common_.options.name, {}};
    for (const std::string& url : common_.options.client_urls) request.client_urls.push_back(url);
    take(attributes_, std::move(request));
    break;
  }
  return attributes_ == Step::kDone;
}

void Introduction::finish() {
  done_ = true;
  base::Lock lock(mutex_);
  ready_ = true;
  wake_.notify_all();
}

bool Introduction::wait(base::Duration timeout) {
  base::Lock lock(mutex_);
  lock.wait_for(wake_, timeout,
                [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return ready_ || common_.stopped; });
  return ready_;
}

void Introduction::stop() {
  base::Lock lock(mutex_);
  wake_.notify_all();
}

}  // namespace keelson::store
