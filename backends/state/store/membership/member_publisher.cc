#include "backends/state/store/membership/member_publisher.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "api/base/check.h"
#include "api/base/etcd_version.h"

namespace keelson::store {

void MemberPublisher::propose_once(std::atomic<Step>& step, model::Command::Body body) {
  if (step.exchange(Step::kProposed) != Step::kProposed)
    propose(step, make_command(std::move(body)));
}

void MemberPublisher::propose(std::atomic<Step>& step, model::Command command) {
  deps_.proposer.propose(std::move(command), [&step](const model::Reply& reply) {
    step = reply.error == model::Error::kNone ? Step::kDone : Step::kDue;
  });
}

void MemberPublisher::tick() {
  if (done_ || !deps_.log_state.leader().has_leader()) return;
  const engine::Engine& engine = deps_.slot.applied();
  if (!(deps_.database != nullptr ? publish_settings(engine) : publish_attributes(engine))) return;
  if (engine.cluster_version().empty()) {
    if (deps_.log_state.leader().is_leader) publish_version();
  } else if (deps_.auth.on_caught_up()) {
    done_ = true;
    const base::Lock lock(mutex_);
    ready_ = true;
    changed_.notify_all();
  }
}

void MemberPublisher::publish_version() {
  const auto& decide = env_.options.members.first_version;
  if (!decide)
    return propose_once(version_, model::ClusterVersionSetRequest{base::kClusterVersion});
  if (version_.exchange(Step::kProposed) == Step::kProposed) return;
  decide([this](std::string version) {
    model::Command command;
    command.storage = std::make_unique<std::string>(std::move(version));
    command.body = model::ClusterVersionSetRequest{*command.storage};
    propose(version_, std::move(command));
  });
}

bool MemberPublisher::publish_settings(const engine::Engine& engine) {
  const uint64_t level = std::max(engine::kFirstLevel, deps_.database->level());
  const std::optional<model::SettingsRequest> current = engine.settings();
  if (current && current->level >= level) return true;
  const engine::EngineOptions defaults;
  model::SettingsRequest wanted = current.value_or(
      model::SettingsRequest{env_.options.min_lease_ttl_seconds, defaults.max_learners, level});
  wanted.level = level;
  propose_once(settings_, wanted);
  return false;
}

bool MemberPublisher::publish_attributes(const engine::Engine& engine) {
  if (attributes_ == Step::kDone) return true;
  const MemberId self = deps_.member.id();
  // A member that joins must first have applied its own addition.
  if (std::ranges::count(engine.members(), self, &model::Member::id) == 0) return false;
  const std::vector<std::string>& urls = env_.options.client_urls;
  propose_once(attributes_,
               model::MemberAttrSetRequest{self, env_.options.name, {urls.begin(), urls.end()}});
  return attributes_ == Step::kDone;
}

bool MemberPublisher::wait_ready(base::Duration timeout) {
  base::Lock lock(mutex_);
  lock.wait_for(changed_, timeout, [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return ready_ || deps_.member.stopped();
  });
  return ready_;
}

void MemberPublisher::stop() {
  KEELSON_CHECK(deps_.member.stopped(), "a waiting thread must see the stop");
  const base::Lock lock(mutex_);
  changed_.notify_all();
}

}  // namespace keelson::store
