#include "tests/backends/sql/choice/world.h"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

namespace keelson::tests::choice {

namespace {

using Action = sql::Choice::Action;

constexpr ClusterId kCluster{7};
constexpr base::MonotonicTime kNow{std::chrono::hours(1)};
constexpr int64_t kFirstHeartbeat = 1;  // what an earlier look has found on every server

bool leads_through(Log log, Log position) {
  return (log & ((1U << std::bit_width(position)) - 1)) == position;
}

sql::Takeover takeover_of(const auto& holder) {
  return {holder.epoch, holder.taken_at};
}

void bump(World& world, Data& data) {
  const auto bit = static_cast<Log>(1U << world.entries++);
  data.log |= bit;
  world.bumps |= bit;
}

// One instance's look at the world.
class Surveyor {
 public:
  Surveyor(const ChoiceModel& model, World& world, Instance& self)
      : model_(model), world_(world), self_(self) {}

  std::string run() {
    if (self_.connection != kNone && !has_primary_copy(self_.connection)) self_.connection = kNone;
    const int home = find_home();
    const bool home_works = home != kNone && is_writable(home) && !is_former_primary(home);
    if (home_works && leads_through(data(home).log, self_.position) && !data(home).truncated)
      self_.position = data(home).log;
    if (home_works) self_.true_home_away = Timer::kUnset;
    if (!home_works && self_.true_home_away == Timer::kUnset)
      self_.true_home_away = Timer::kRunning;

    sql::Situation situation = observe();
    sql::Memory memory = recall(), other_memory = memory;
    const sql::Choice choice = model_.choose(memory, situation);
    std::ranges::reverse(situation.servers);
    const sql::Choice other = model_.choose(other_memory, situation);
    require(other.action == choice.action && other.server.address == choice.server.address,
            "the order of the servers matters");
    memorize(memory);
    self_.serving = choice.action == Action::kUse;
    const int chosen = self_.serving ? static_cast<int>(choice.server.identity.process) : kNone;
    if (self_.serving) check_choice(chosen, home, home_works);
    if (self_.serving) check_read(chosen);
    account_for_rivals(self_.serving && chosen == home, home);
    if (self_.serving) use(chosen, choice.at_home);
    return std::move(violation_);
  }

 private:
  Data& data(int server) const { return world_.servers[server].data; }
  bool is_listed(int server) const { return !model_.single_address || server == world_.target; }
  bool answers(int server) const { return world_.servers[server].up && !self_.cut_off[server]; }
  bool has_primary_copy(int server) const {
    return answers(server) && world_.servers[server].primary && data(server).exists;
  }
  bool is_writable(int server) const {
    return has_primary_copy(server) && !world_.servers[server].read_only;
  }
  bool is_self_named(int server) const {
    return data(server).named == identity_of(model_, world_.servers[server]);
  }
  bool is_former_primary(int server) const {
    return is_self_named(server) && data(server).epoch <= self_.epoch &&
           takeover_of(data(server)) != takeover_of(self_);
  }
  bool is_used_by_other(int server) const {
    const Instance& other = world_.instances[&self_ == world_.instances.data() ? 1 : 0];
    return other.serving && other.connection == server && is_writable(server);
  }
  std::string address_of(int server) const {
    if (model_.single_address) return "";
    return {static_cast<char>('a' + world_.servers[server].address)};
  }
  int find_home() const {
    if (model_.single_address) return self_.connection != kNone ? self_.connection : world_.target;
    const auto* found = std::ranges::find(world_.servers, self_.home, &Server::address);
    return found == world_.servers.end() ? kNone : static_cast<int>(found - world_.servers.begin());
  }
  void require(bool holds, const char* violation) {
    if (!holds && violation_.empty()) violation_ = violation;
  }

  sql::History history_of(int server) const {
    const Log log = data(server).log;
    if (data(server).truncated && std::popcount(log) > std::popcount(self_.position))
      return sql::History::kUnknown;
    return leads_through(log, self_.position) ? sql::History::kSame : sql::History::kOther;
  }

  sql::Situation observe() const {
    sql::Situation situation{.servers = {}, .now = kNow, .starting = !self_.running};
    for (int i = 0; i < kServers; ++i) {
      if (!is_listed(i) && i != self_.connection) continue;
      sql::Observation& seen = situation.servers.emplace_back();
      seen.address = address_of(i);
      seen.old_connection = !is_listed(i);
      if (!answers(i)) {
        seen.error = "down";
        continue;
      }
      seen.identity.process = i;
      if (world_.servers[i].read_only) seen.server.role = sql::Role::kReadOnlyPrimary;
      if (!world_.servers[i].primary) seen.server.role = sql::Role::kReplica;
      if (!data(i).exists) continue;
      seen.cluster = kCluster;
      seen.takeover = takeover_of(data(i));
      if (!world_.servers[i].primary) continue;
      seen.self_named = is_self_named(i);
      seen.history = history_of(i);
      if (is_used_by_other(i)) seen.heartbeat = kFirstHeartbeat + 1;
    }
    return situation;
  }

  static base::MonotonicTime start_of(Timer timer) {
    return timer == Timer::kExpired ? base::MonotonicTime() : kNow;
  }
  static Timer timer_of(base::MonotonicTime start) {
    return start == kNow ? Timer::kRunning : Timer::kExpired;
  }

  sql::Memory recall() const {
    sql::Memory memory;
    if (self_.remembers) memory.cluster = kCluster;
    if (self_.home != kNone && !model_.single_address)
      memory.home = {static_cast<char>('a' + self_.home)};
    memory.takeover = takeover_of(self_);
    if (self_.home_away != Timer::kUnset) memory.home_away_since = start_of(self_.home_away);
    for (int i = 0; i < kServers; ++i) {
      memory.first_heartbeats[address_of(i)] = kFirstHeartbeat;
      if (self_.rival[i]) memory.rivals.insert(address_of(i));
      if (self_.writable_for[i] != Timer::kUnset)
        memory.writable_since[address_of(i)] = start_of(self_.writable_for[i]);
    }
    return memory;
  }

  void memorize(const sql::Memory& memory) {
    self_.home_away = memory.home_away_since ? timer_of(*memory.home_away_since) : Timer::kUnset;
    for (int i = 0; i < kServers; ++i) {
      self_.rival[i] = memory.rivals.contains(address_of(i));
      const auto since = memory.writable_since.find(address_of(i));
      self_.writable_for[i] =
          since == memory.writable_since.end() ? Timer::kUnset : timer_of(since->second);
    }
  }

  void account_for_rivals(bool stays, int home) {
    for (int i = 0; i < kServers && !model_.single_address; ++i) {
      Timer& timer = self_.true_writable_for[i];
      if (answers(i) && !has_primary_copy(i)) self_.true_rival[i] = false;
      if (!stays || i == home || !is_writable(i)) {
        timer = Timer::kUnset;
      } else if (timer == Timer::kUnset) {
        timer = Timer::kRunning;
      } else if (timer == Timer::kExpired) {
        self_.true_rival[i] = true;
      }
    }
  }

  void check_choice(int chosen, int home, bool home_works) {
    require(has_primary_copy(chosen), "a replica is used, or a server without a copy");
    for (int i = 0; i < kServers; ++i) {
      if (!(is_listed(i) || i == self_.connection) || !answers(i) || !data(i).exists) continue;
      require(
          data(i).epoch < data(chosen).epoch || takeover_of(data(i)) == takeover_of(data(chosen)),
          "a server is used beside one with a later or a conflicting takeover");
    }
    const bool needs_witness =
        model_.events == ChoiceModel::Events::kFaults && !self_.remembers && is_self_named(chosen);
    for (int i = 0; i < kServers && needs_witness; ++i) {
      require(!is_listed(i) || answers(i) || is_used_by_other(chosen),
              "a new instance starts on a server that a silent one may have replaced");
    }
    if (!is_writable(chosen)) return;  // see check_read() and use()
    if (chosen == home) {
      require(home_works || self_.true_home_away == Timer::kExpired,
              "a former primary at the home address is used at once");
      return;
    }
    require(!is_former_primary(chosen), "a former primary is used");
    require(!self_.true_rival[chosen] || is_self_named(chosen), "a rival is taken over");
    require(self_.running || is_self_named(chosen) || self_.true_home_away == Timer::kExpired,
            "a start takes a server over at once");
    if (!leads_through(data(chosen).log, self_.position) && !is_undetectable(chosen)) {
      require(!home_works, "a working primary's writes are abandoned");
      require(self_.true_home_away == Timer::kExpired,
              "writes are abandoned without a grace period");
    }
  }

  // A linearizable read returns the chosen server's log.
  void check_read(int chosen) {
    if (model_.events != ChoiceModel::Events::kReadOnlyCopies) return;
    // A limit of the rule: the only address hides the primary, and nothing else tells of it.
    const bool is_hidden = !is_listed(world_.leader) && self_.connection != world_.leader;
    if (is_hidden && is_self_named(chosen) && !is_former_primary(chosen)) return;
    const auto all_writes = static_cast<Log>((1U << world_.entries) - 1);
    require(data(chosen).log == all_writes, "a linearizable read goes back");
  }

  // A limit of the rule: the server was rolled back without a takeover, and has truncated its log.
  bool is_undetectable(int server) const {
    return history_of(server) == sql::History::kUnknown && data(server).epoch == self_.epoch &&
           data(server).taken_at == self_.taken_at;
  }

  // As HistoryGuard.
  void use(int chosen, bool at_home) {
    Data& stored = data(chosen);
    const sql::History history = history_of(chosen);
    // Another limit: after a restart, a truncated position is the usual case.
    const bool must_bump = !leads_through(stored.log, self_.position) && !is_undetectable(chosen) &&
                           (self_.running || history != sql::History::kUnknown);
    const bool lost =
        self_.remembers && model_.may_have_lost_writes(history, takeover_of(self_),
                                                       takeover_of(stored), !self_.running);
    if (const auto epoch = model_.takeover_epoch(takeover_of(self_), takeover_of(stored),
                                                 is_self_named(chosen), at_home)) {
      require(is_writable(chosen), "a read-only server is taken over");
      stored.named = identity_of(model_, world_.servers[chosen]);
      stored.epoch = static_cast<int8_t>(*epoch);
      stored.taken_at = ++world_.takeovers;
    }
    const auto last_bump = [&] { return std::bit_floor<Log>(stored.log & world_.bumps); };
    if (lost && is_writable(chosen) && last_bump() <= self_.bumps) bump(world_, stored);
    require(!must_bump || last_bump() > self_.bumps, "writes are abandoned without a bump");
    require(stored.epoch >= self_.epoch, "an instance's epoch goes back");
    self_.running = self_.remembers = true;
    self_.connection = static_cast<int8_t>(chosen);
    self_.home = model_.single_address ? kNone : world_.servers[chosen].address;
    self_.epoch = stored.epoch;
    self_.taken_at = stored.taken_at;
    self_.position = stored.log;
    self_.bumps = last_bump();
    self_.rival[chosen] = self_.true_rival[chosen] = false;
    self_.home_away = self_.true_home_away = Timer::kUnset;
  }

  const ChoiceModel& model_;
  World& world_;
  Instance& self_;
  std::string violation_;
};

}  // namespace

int8_t identity_of(const ChoiceModel& model, const Server& server) {
  return model.postgres ? static_cast<int8_t>(server.data.timeline - 1) : server.id;
}

void let_time_pass(Instance& instance) {
  const auto expire = [](Timer& timer) {
    if (timer == Timer::kRunning) timer = Timer::kExpired;
  };
  std::ranges::for_each(instance.writable_for, expire);
  std::ranges::for_each(instance.true_writable_for, expire);
  expire(instance.home_away);
  expire(instance.true_home_away);
}

void run_command(const ChoiceModel& model, World& world, Server& server) {
  constexpr int kClockTick = 10;  // more than the takeovers between two commands
  server.data.named = identity_of(model, server);
  server.data.taken_at = ++world.takeovers;
  server.data.epoch = static_cast<int8_t>(kClockTick * world.takeovers);
  bump(world, server.data);
}

std::string survey(const ChoiceModel& model, World& world, Instance& instance) {
  return Surveyor(model, world, instance).run();
}

}  // namespace keelson::tests::choice
