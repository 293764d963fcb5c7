#include "tests/backends/sql/choice/model.h"

#include <algorithm>
#include <deque>
#include <string_view>
#include <type_traits>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "tests/backends/sql/choice/world.h"

namespace keelson::tests {

namespace {

using namespace choice;  // NOLINT(google-build-using-namespace): this file is the rest of that
                         // model

static_assert(std::has_unique_object_representations_v<World>);

constexpr int kMaxWrites = 2, kMaxTakeovers = 3;
constexpr int kMaxEntries = 5;  // the checks of a state may add three more

bool has_copy(const Server& server) {
  return server.up && server.data.exists;
}
bool is_primary(const Server& server) {
  return has_copy(server) && server.primary && !server.read_only;
}

void disconnect(World& world, int server) {
  for (Instance& each : world.instances) {
    if (each.connection == server) each.connection = kNone;
  }
}

void promote(const ChoiceModel& model, Server& server) {
  server.primary = true;
  if (model.postgres) ++server.data.timeline;
}

// Exchanges the two servers that begin as replicas.
void mirror_servers(const ChoiceModel& model, World& world) {
  const auto mirror = [](int8_t& number) {
    if (number == 1 || number == 2) number = static_cast<int8_t>(3 - number);
  };
  const auto exchange = [](auto&... lists) { (std::swap(lists[1], lists[2]), ...); };
  exchange(world.servers);
  mirror(world.target);
  mirror(world.leader);
  mirror(world.overlap);
  for (Server& each : world.servers) {
    mirror(each.id);
    mirror(each.address);
    if (!model.postgres) mirror(each.data.named);
  }
  for (Instance& each : world.instances) {
    mirror(each.connection);
    mirror(each.home);
    exchange(each.cut_off, each.rival, each.writable_for, each.true_writable_for, each.true_rival);
  }
}

// The same for worlds that differ only in the names of the instances or of the replicas.
size_t fingerprint(const ChoiceModel& model, World world) {
  world.events = 0;
  size_t lowest = SIZE_MAX;
  for (int variant = 0; variant < 4; ++variant) {
    const std::string_view bytes(reinterpret_cast<const char*>(&world), sizeof(world));
    lowest = std::min(lowest, std::hash<std::string_view>()(bytes));
    std::swap(world.instances[0], world.instances[1]);
    if (variant == 1) mirror_servers(model, world);
  }
  return lowest;
}

enum class File : uint8_t { kCurrent, kOld, kMissing };

void restart(Instance& instance, File file) {
  const Instance before = std::exchange(instance, {});
  instance.running = instance.serving = false;
  instance.connection = kNone;
  instance.cut_off = before.cut_off;
  if (file == File::kOld) return;
  if (file == File::kMissing || !before.remembers) {
    instance.remembers = false;
    instance.home = kNone;
    instance.epoch = 0;
    return;
  }
  instance.home = before.home;
  instance.epoch = before.epoch;
  instance.taken_at = before.taken_at;
  instance.position = before.position;
  instance.bumps = before.bumps;
  instance.rival = before.rival;
  instance.true_rival = before.true_rival;
}

// Visits the states in the order of how many events they take.
class Explorer {
 public:
  explicit Explorer(const ChoiceModel& model) : model_(model) {}

  ModelResult run() {
    World first;
    for (int8_t i = 0; i < kServers; ++i) first.servers[i].id = first.servers[i].address = i;
    first.servers[0].primary = true;
    add(first, "start", 0, 0);
    for (uint32_t layer = 0; layer < states_.size() && violation_.empty();) {
      for (current_ = layer; current_ < states_.size() && violation_.empty(); ++current_) {
        add_progress(states_[current_].world);
        add_end_of_switchover(states_[current_].world);
        check_recovery(states_[current_].world);
        check_full_disk(states_[current_].world);
      }
      const uint32_t end = current_;
      for (current_ = std::exchange(layer, end); current_ < end; ++current_) {
        const World& world = states_[current_].world;
        if (world.events == model_.max_events) break;
        add_restarts(world);
        if (world.overlap == kNone) add_events(world);
      }
    }
    return {states_.size(), violation_};
  }

 private:
  struct State {
    World world;
    uint32_t parent = 0;
    const char* step = "";
    int8_t subject = 0, object = 0;
  };

  bool routine() const { return model_.events == ChoiceModel::Events::kRoutine; }

  void add(const World& world, const char* step, int subject, int object) {
    if (world.takeovers > kMaxTakeovers + (routine() ? model_.max_events : 0) ||
        world.entries > kMaxEntries)
      return;
    if (!known_.insert(fingerprint(model_, world)).second) return;
    states_.push_back(
        {world, current_, step, static_cast<int8_t>(subject), static_cast<int8_t>(object)});
  }

  // Adds the state that `change` makes of `world`, as one more fault or operation.
  template <class Change>
  void event(World world, const char* step, std::pair<int, int> who, const Change& change) {
    ++world.events;
    change(world);
    add(world, step, who.first, who.second);
  }

  void fail(const std::string& violation) {
    if (violation.empty() || !violation_.empty()) return;
    std::string steps;
    for (uint32_t at = current_; at != 0; at = states_[at].parent) {
      const State& state = states_[at];
      steps.insert(0, absl::StrCat("\n  ", state.step, " ", state.subject, " ", state.object));
    }
    violation_ = violation + ", after:" + steps;
  }

  // What happens without a fault, in any order and with any delay.
  void add_progress(const World& world) {
    for (int i = 0; i < 2; ++i) {
      World next = world;
      Instance& self = next.instances[i];
      fail(survey(model_, next, self));
      add(next, "instance surveys", i, 0);
      if (World later = next; world.overlap == kNone) {
        let_time_pass(later.instances[i]);
        add(later, "instance surveys, and time passes", i, 0);
      }
      // It does not survey before each write.
      next = world;
      if (!self.serving || self.connection == kNone || next.writes == kMaxWrites) continue;
      Data& data = next.servers[self.connection].data;
      if (!is_primary(next.servers[self.connection]) || data.log != self.position) continue;
      ++next.writes;
      self.position = data.log |= static_cast<Log>(1U << next.entries++);
      add(next, "instance writes to server", i, self.connection);
    }
    for (int from = 0; from < kServers; ++from) {
      for (int to = 0; to < kServers && is_primary(world.servers[from]); ++to) {
        if (!world.servers[to].up || world.servers[to].primary) continue;
        World next = world;
        next.servers[to].data = world.servers[from].data;
        add(next, "server replicates to", from, to);
      }
      if (world.servers[from].up) continue;
      World next = world;
      next.servers[from].up = true;
      add(next, "server returns", from, 0);
    }
  }

  void add_events(const World& world) {
    switch (model_.events) {
      case ChoiceModel::Events::kFaults:
        return add_faults(world);
      case ChoiceModel::Events::kRoutine:
        return add_routine_operations(world);
      case ChoiceModel::Events::kReadOnlyCopies:
        return add_read_only_events(world);
    }
  }

  void add_restarts(const World& world) {
    for (int i = 0; i < 2; ++i) {
      for (const File file : {File::kCurrent, File::kOld, File::kMissing}) {
        if (file == File::kOld && routine()) continue;
        event(world, "instance restarts with file", {i, static_cast<int>(file)},
              [&](World& next) { restart(next.instances[i], file); });
      }
    }
  }

  void add_faults(const World& world) {
    for (int i = 0; i < kServers; ++i) {
      const Server& server = world.servers[i];
      const auto on_server = [&](bool possible, const char* step, const auto& change) {
        if (!possible) return;
        event(world, step, {i, 0}, [&](World& next) { change(next, next.servers[i]); });
      };
      const auto stop = [&](const char* step, const auto& change) {
        on_server(server.up, step, [&](World& next, Server& own) {
          change(own);
          disconnect(next, i);
        });
      };
      stop("server crashes", [](Server& own) { own.up = false; });
      stop("server is demoted", [](Server& own) { own.primary = false; });
      stop("server is restored", [](Server& own) { own.data = {}; });
      stop("server is wiped", [](Server& own) {
        own.data = {.exists = false};
        own.primary = true;
      });
      on_server(has_copy(server) && !server.primary, "server is promoted",
                [&](World&, Server& own) { promote(model_, own); });
      on_server(server.up && server.primary, "read-only setting changes on",
                [](World&, Server& own) { own.read_only = !own.read_only; });
      on_server(is_primary(server), "server truncates its log",
                [](World&, Server& own) { own.data.truncated = true; });
      on_server(is_primary(server), "operator runs the command on",
                [&](World& next, Server& own) { run_command(model_, next, own); });
      on_server(model_.single_address && world.target != i, "address leads to",
                [&](World& next, Server&) { next.target = static_cast<int8_t>(i); });
      add_link_changes(world, i);
    }
  }

  void add_link_changes(const World& world, int server) {
    for (int who = 0; who < 2; ++who) {
      event(world, "link changes between instance and server", {who, server}, [&](World& next) {
        Instance& instance = next.instances[who];
        instance.cut_off[server] = !instance.cut_off[server];
        if (instance.connection == server) instance.connection = kNone;
      });
    }
  }

  void add_read_only_events(const World& world) {
    const int8_t leader = world.leader;
    event(world, "disk fills or is freed on", {leader, 0},
          [&](World& next) { next.servers[leader].read_only = !next.servers[leader].read_only; });
    for (int8_t i = 0; i < kServers; ++i) {
      add_link_changes(world, i);
      if (model_.single_address && world.target != i)
        event(world, "address leads to", {i, 0}, [&](World& next) { next.target = i; });
      if (!world.servers[i].up) continue;
      event(world, "server crashes", {i, 0}, [&](World& next) {
        next.servers[i].up = false;
        disconnect(next, i);
      });
      if (world.servers[i].primary) continue;
      event(world, "replica becomes a read-only copy", {i, 0}, [&](World& next) {
        promote(model_, next.servers[i]);
        next.servers[i].read_only = true;
      });
      event(world, "primary is fenced and replaced by", {leader, i}, [&](World& next) {
        next.servers[leader].read_only = true;
        next.servers[i].data = next.servers[leader].data;
        promote(model_, next.servers[i]);
        next.leader = next.target = i;
      });
    }
  }

  void add_routine_operations(const World& world) {
    if (!std::ranges::all_of(world.servers, &Server::up)) return;
    const int primary =
        static_cast<int>(std::ranges::find_if(world.servers, is_primary) - world.servers.begin());
    for (int i = 0; i < kServers; ++i) {
      event(world, "server reboots", {i, 0}, [&](World& next) {
        next.servers[i].up = false;
        disconnect(next, i);
      });
      event(world, "server is renamed", {i, 0}, [&](World& next) {
        next.servers[i].address = static_cast<int8_t>(kServers + next.events);
        for (Instance& each : next.instances) restart(each, File::kCurrent);
      });
      if (i == primary) continue;
      event(world, "replica is replaced", {i, 0}, [&](World& next) {
        next.servers[i].id = static_cast<int8_t>(kServers + next.events);
        next.servers[i].data = {.exists = false};
      });
      event(world, "switchover begins from and to", {primary, i}, [&](World& next) {
        next.servers[i].data = next.servers[primary].data;
        promote(model_, next.servers[i]);
        next.target = static_cast<int8_t>(i);
        next.overlap = static_cast<int8_t>(primary);
      });
    }
  }

  void add_end_of_switchover(World world) {
    const int8_t old = std::exchange(world.overlap, kNone);
    if (old == kNone) return;
    world.servers[old].primary = false;
    disconnect(world, old);
    add(world, "switchover ends for", old, 0);
  }

  // Whether both instances come to serve, with enough time and no further event.
  bool recovers(World world) {
    // By guarantee 5, these wait until every server answers or is removed from the URL.
    const bool all_are_new = std::ranges::none_of(world.instances, &Instance::remembers);
    const bool all_answer =
        model_.single_address || std::ranges::all_of(world.servers, &Server::up);
    if (all_are_new && !all_answer) return true;
    for (int round = 0; round < 3; ++round) {
      for (Instance& each : world.instances) {
        fail(survey(model_, world, each));
        let_time_pass(each);
      }
      if (std::ranges::all_of(world.instances, &Instance::serving)) return true;
    }
    return false;
  }

  // Whether nobody knows of a later takeover than the server's, or counts it as a rival.
  static bool has_last_takeover(const World& world, int index) {
    const Data& data = world.servers[index].data;
    const auto knows_no_more = [&](const auto& other) {
      return other.epoch < data.epoch ||
             (other.epoch == data.epoch && other.taken_at == data.taken_at);
    };
    return std::ranges::all_of(
               world.servers,
               [&](const Server& each) { return !has_copy(each) || knows_no_more(each.data); }) &&
           std::ranges::all_of(world.instances, [&](const Instance& each) {
             return knows_no_more(each) && !each.true_rival[index];
           });
  }

  void check_recovery(World world) {
    for (Instance& each : world.instances) each.cut_off = {};
    const bool one_primary = std::ranges::count_if(world.servers, is_primary) == 1;
    for (int8_t i = 0; i < kServers; ++i) {
      if (!is_primary(world.servers[i])) continue;
      world.target = i;
      if (one_primary && (routine() || has_last_takeover(world, i)) && !recovers(world))
        fail(routine() ? "a routine operation needs the operator"
                       : "a failover needs the operator");
      if (routine()) continue;
      World decided = world;
      for (int other = 0; other < kServers; ++other) decided.servers[other].up = other == i;
      run_command(model_, decided, decided.servers[i]);
      if (!recovers(decided)) fail("the command does not end the wait");
    }
  }

  // Reads go on if all servers answer, and the last takeover names the read-only primary.
  void check_full_disk(World world) {
    const Server& leader = world.servers[world.leader];
    if (model_.events != ChoiceModel::Events::kReadOnlyCopies || !leader.read_only ||
        leader.data.named != identity_of(model_, leader))
      return;
    for (Instance& each : world.instances) each.cut_off = {};
    for (Server& each : world.servers) each.up = true;
    world.target = world.leader;
    if (!recovers(world)) fail("a primary with a full disk serves no reads");
  }

  const ChoiceModel& model_;
  std::deque<State> states_;
  absl::flat_hash_set<size_t> known_;
  uint32_t current_ = 0;
  std::string violation_;
};

}  // namespace

ModelResult explore(const ChoiceModel& model) {
  return Explorer(model).run();
}

}  // namespace keelson::tests
