#include "tests/sim/auth_checker.h"

#include <algorithm>
#include <chrono>

#include "backends/state/engine/command_codec.h"

namespace keelson::sim {

AuthChecker::AuthChecker(World& world) : world_(world) {
  world.truth.on_command.emplace_back(
      [this](Index index, std::string_view data) { on_command(index, data); });
  sample_members();
}

std::string AuthChecker::identity_of(const model::Command& command) {
  if (const auto* put = std::get_if<model::PutRequest>(&command.body))
    return std::string(put->value);
  const auto& request = std::get<model::AuthRequest>(command.body);
  return std::string(command.caller.user) + "/" + std::to_string(static_cast<int>(request.kind)) +
         std::string(request.message);
}

void AuthChecker::on_command(Index index, std::string_view data) {
  position_ = index;
  model::Command command;
  if (!engine::decode_command(data, command)) return world_.trace.fault("an unknown command");
  if (const auto* request = std::get_if<model::AuthRequest>(&command.body)) {
    AuthModel next = current();
    last_decided_[{identity_of(command), next.apply(command.caller, *request)}] = index;
    world_.auth_enabled = next.enabled;
    states_.emplace(index, std::move(next));
  }
  const auto* put = std::get_if<model::PutRequest>(&command.body);
  if (put == nullptr || command.caller.user == model::kRootUser) return;
  const bool allowed =
      current().permits(command.caller, engine::Access::kWrite, std::string(put->key));
  last_decided_[{identity_of(command), allowed}] = index;
  if (current().enabled) ++(allowed ? permitted_ : denied_);
  if (!allowed) world_.truth.refused(std::stoull(std::string(put->value)));
}

void AuthChecker::check_command(Index since, const std::string& identity, bool succeeded) {
  if (last_decided_[{identity, succeeded}] > since) return;
  world_.trace.fault(std::string("a command ") + (succeeded ? "succeeded" : "was rejected") +
                     " against the auth rules");
}

void AuthChecker::check_read(Index since, const model::Caller& caller, const std::string& key,
                             bool succeeded) {
  const bool explained = std::any_of(state_at(since), states_.cend(), [&](const auto& state) {
    return state.second.permits(caller, engine::Access::kRead, key) == succeeded;
  });
  if (explained) return;
  world_.trace.fault("a read of " + key + (succeeded ? " succeeded" : " was denied") +
                     " against the auth rules");
}

void AuthChecker::sample_members() {
  for (const auto& machine : world_.machines) {
    const auto state = machine->up() ? machine->log().published_state() : nullptr;
    if (state == nullptr || AuthModel::read(*state) == state_at(state->index())->second) continue;
    world_.trace.fault("member " + std::to_string(machine->number()) +
                       " has the wrong auth state at index " +
                       std::to_string(state->index().value()));
  }
  world_.time.after(std::chrono::milliseconds(250), [this] { sample_members(); });
}

}  // namespace keelson::sim
