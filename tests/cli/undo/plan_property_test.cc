// Random clusters, accidents and requests. Each plan is carried out on a model of the store, which
// has a garbage collector.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <random>

#include "cli/undo/plan/restore_plan.h"
#include "cli/undo/plan/undo_plan.h"
#include "tests/cli/undo/objects.h"
#include "tests/support/sanitizer.h"
#include "tests/support/seed.h"

namespace keelson::undo {
namespace {

// Whether Kubernetes would leave the object alone. It knows nothing of the planner's helpers.
bool is_anchored(const Entries& store, const std::string& key) {
  const kubernetes::ObjectKey place = *kubernetes::parse_object_key(key, kRoot);
  for (const std::string& container : {place.namespace_key(), place.definition_key()}) {
    if (!container.empty() && !store.contains(container)) return false;
  }
  const auto exists = [&](const kubernetes::OwnerReference& owner) {
    return std::ranges::any_of(store,
                               [&](auto& each) { return each.second.object->uid == owner.uid; });
  };
  const std::vector<kubernetes::OwnerReference>& owners = store.at(key).object->owners;
  return owners.empty() || std::ranges::any_of(owners, exists);
}

void collect_garbage(Entries& store) {
  for (size_t before = 0; before != store.size();) {
    before = store.size();
    const Entries seen = store;
    std::erase_if(store, [&](const auto& each) { return !is_anchored(seen, each.first); });
  }
}

class RandomAccident {
 public:
  explicit RandomAccident(uint64_t seed) : random_(seed) {
    objects_ = {name_space("a"), name_space("b"), definition("things")};
    for (size_t i = 5 + below(25); i > 0; --i) add_object(objects_);
    past = live = entries_of(objects_);
    for (size_t i = 1 + below(6); i > 0; --i) damage();
    for (size_t i = 1 + below(2); i > 0; --i) request.named.insert(pick().key());
    if (below(3) == 0) deploy_again();
    request.mistake = below(2) == 0 ? Mistake::kDeletion : Mistake::kChange;
  }

  Entries past, live;
  UndoRequest request;

 private:
  size_t below(size_t limit) { return random_() % limit; }
  // Prefers the containers, which come first.
  const Stored& pick() { return objects_[below(below(2) == 0 ? 3 : objects_.size())]; }

  // The names are random, so that the order of keys does not follow that of owners.
  void add_object(std::vector<Stored>& out) {
    constexpr const char* kDirectories[] = {
        "secrets", "deployments",        "replicasets",
        "pods",    "example.com/things", "persistentvolumeclaims"};
    const std::string space = below(3) == 0 ? "b" : "a", name = std::to_string(random_());
    const std::string directory = kDirectories[below(std::size(kDirectories))];
    const bool is_claim = directory == kubernetes::kClaims;
    Stored object = is_claim ? claim(space + "/" + name, name)
                             : Stored("Thing", directory + "/" + space + "/" + name);
    if (below(6) == 0) object = object.finalizer("example.com/guard");
    for (size_t i = below(3); i > 0; --i) {
      const Stored& owner = objects_[below(objects_.size())];
      const kubernetes::ObjectKey place = *kubernetes::parse_object_key(owner.key(), kRoot);
      // What a pod owns is made anew with it.
      if (place.name_space == space && place.directory != kubernetes::kPods)
        object = object.owned_by(owner, i == 1);
    }
    out.push_back(object);
    if (is_claim) out.push_back(volume(name, below(2) == 0 ? "Retain" : "Delete").bound_to(object));
  }

  void damage() {
    const Stored& victim = pick();
    const auto put = [&](const Stored& object, Revision create) {
      live[object.key()] = entry_of(object.key(), object.value(), create);
    };
    const size_t kind = below(5);
    if (kind <= 1) live.erase(victim.key());
    if (kind == 2) put(victim.uid(std::to_string(random_())), 2);
    if (kind == 3 && live.contains(victim.key()) && live.at(victim.key()).create == 1)
      put(victim.with("/spec/changed", true), 1);
    std::vector<Stored> added;
    if (kind == 4) add_object(added);
    for (const Stored& each : added) put(each, 2);
    collect_garbage(live);
  }

  // An object gets a new UID and adopts its dependents. The operator names some of them.
  void deploy_again() {
    const Stored& owner = objects_[below(objects_.size())];
    if (!live.contains(owner.key())) return;
    const Stored again = owner.uid(std::to_string(random_()));
    live[owner.key()] = entry_of(owner.key(), again.value(), 2);
    request.named.insert(owner.key());
    const std::string& old_uid = past.at(owner.key()).object->uid;
    for (const Stored& each : objects_) {
      const auto& owners = past.at(each.key()).object->owners;
      if (std::ranges::count(owners, old_uid, &kubernetes::OwnerReference::uid) == 0) continue;
      const Stored adopted = each.with("/metadata/ownerReferences", nullptr).owned_by(again);
      live[each.key()] = entry_of(each.key(), adopted.value());
      if (below(4) != 0) request.named.insert(each.key());
      if (below(4) == 0) past.at(each.key()).readability = Readability::kRejected;
    }
    collect_garbage(live);
  }

  std::mt19937_64 random_;
  std::vector<Stored> objects_;
};

void apply_step(const Step& step, const Entries& past, Entries& store) {
  if (step.action == Action::kRemove) store.erase(step.key);
  if (!step.writes_value()) return;
  const Revision create = store.contains(step.key) ? store.at(step.key).create : 3;
  store[step.key] = past.at(step.key);
  store[step.key].create = create;
}

void expect_owners_first(const Plan& plan, const Entries& past) {
  for (const Step& dependent : plan.steps) {
    if (!dependent.writes_value()) continue;
    for (const kubernetes::OwnerReference& owner : past.at(dependent.key).object->owners) {
      for (const Step& other : plan.steps) {
        if (!other.writes_value() || past.at(other.key).object->uid != owner.uid) continue;
        EXPECT_TRUE(other.stage < dependent.stage && &other < &dependent) << dependent.key;
      }
    }
  }
}

// Of an object that the operator has not named.
void expect_harmless(const Step& step, const Entries& past, const Entries& live) {
  if (step.action != Action::kReplace && step.action != Action::kRemove) return;
  const kubernetes::Object& object = *live.at(step.key).object;
  EXPECT_TRUE(object.finalizers.empty() && object.volume.empty() && !object.binding) << step.key;
  if (step.action == Action::kRemove) return;
  EXPECT_EQ(object.uid, past.at(step.key).object->uid) << step.key;
}

// Returns the store after the plan.
Entries expect_sound(const RandomAccident& accident, const Plan& plan) {
  expect_owners_first(plan, accident.past);
  Entries store = accident.live;
  std::set<std::string> planned;
  for (const Step& step : plan.steps) {
    EXPECT_TRUE(planned.insert(step.key).second) << step.key;
    EXPECT_EQ(step.action == Action::kCreate, !accident.live.contains(step.key)) << step.key;
    if (!accident.request.named.contains(step.key))
      expect_harmless(step, accident.past, accident.live);
    apply_step(step, accident.past, store);
    // The command may die here.
    EXPECT_TRUE(!step.writes_value() || is_anchored(store, step.key)) << step.key;
  }
  collect_garbage(store);
  const auto ends_an_object = [&](const Step& step) {
    const Entry *past = find_entry(accident.past, step.key),
                *live = find_entry(accident.live, step.key);
    return live != nullptr && (past == nullptr || past->object->uid != live->object->uid);
  };
  // The garbage collector follows only the end of an owner, which the plan shows.
  const bool may_collect = std::ranges::any_of(plan.steps, ends_an_object);
  for (const auto& [key, entry] : accident.live) {
    const bool is_given_up = accident.request.named.contains(key) && !accident.past.contains(key);
    const bool is_guarded = !entry.object->volume.empty() && !is_given_up;
    if (planned.contains(key) || (may_collect && !is_guarded && !store.contains(key))) continue;
    EXPECT_TRUE(store.contains(key) && store.at(key).digest == entry.digest) << key;
  }
  for (const auto& [key, entry] : store) {
    EXPECT_TRUE(planned.contains(key) || accident.live.contains(key)) << key;
  }
  return store;
}

template <class Property>
void for_random_accidents(const Property& holds) {
  const int count = std::getenv("KEELSON_PROVE") != nullptr ? 30'000 : tests::scaled_rounds(300);
  const uint64_t first = tests::run_seed();
  for (int i = 0; i < count && !::testing::Test::HasFailure(); ++i) {
    SCOPED_TRACE("KEELSON_SEED=" + std::to_string(first + i));
    RandomAccident accident(first + i);
    holds(accident);
  }
}

TEST(PlanPropertyTest, AnUndoWritesOwnersFirstAndChangesNothingOutsideItsPlan) {
  size_t steps = 0;
  for_random_accidents([&](const RandomAccident& accident) {
    const Plan plan = plan_undo({accident.past, accident.live, kRoot}, accident.request);
    expect_sound(accident, plan);
    steps += plan.steps.size();
  });
  EXPECT_GT(steps, 0);
}

TEST(PlanPropertyTest, ARepeatFinishesAnUndoThatHasDied) {
  for_random_accidents([](RandomAccident& accident) {
    const Plan whole = plan_undo({accident.past, accident.live, kRoot}, accident.request);
    for (size_t i = 0; i < whole.steps.size() / 2; ++i)
      apply_step(whole.steps[i], accident.past, accident.live);
    const Plan repeat = plan_undo({accident.past, accident.live, kRoot}, accident.request);
    for (const Step& step : repeat.steps) apply_step(step, accident.past, accident.live);
    EXPECT_EQ(find_losses({accident.past, accident.live, kRoot}, whole), std::vector<std::string>())
        << ::testing::PrintToString(std::tuple(accident.request.named, steps_of(whole),
                                               steps_of(repeat), findings_of(repeat)));
  });
}

TEST(PlanPropertyTest, ARestoreWritesOwnersFirst) {
  for_random_accidents([](const RandomAccident& accident) {
    RestoreRequest request;
    for (const auto& [key, entry] : accident.past) request.keys.push_back(key);
    expect_owners_first(plan_restore({accident.past, accident.live, kRoot}, request),
                        accident.past);
  });
}

}  // namespace
}  // namespace keelson::undo
