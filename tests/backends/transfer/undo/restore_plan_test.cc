// What a restore into a running store skips, and what it only warns of.
#include "backends/transfer/undo/plan/restore_plan.h"

#include <gmock/gmock.h>

#include "tests/backends/transfer/undo/objects.h"

namespace keelson::undo {
namespace {

// With --prune, and all keys selected.
Plan restore_all(const Entries& past, const Entries& live, NamedKeys named = {}) {
  RestoreRequest request;
  request.named = std::move(named);
  for (const auto& [key, entry] : past) request.keys.push_back(key);
  for (const auto& [key, entry] : live) {
    if (!past.contains(key)) request.extra.push_back(key);
  }
  return plan_restore({past, live, kRoot}, request);
}

TEST(RestorePlanTest, OtherClientsKeysAreWrittenInTheirOrderWithoutChecks) {
  const auto data = [](const std::vector<std::string>& paths, const std::string& value) {
    Entries out;
    for (const std::string& path : paths) out[kRoot + path] = entry_of(kRoot + path, value);
    return out;
  };
  const Plan plan = restore_all(data({"leases/a/b", "namespaces/a", "pods/a/b"}, "old"),
                                data({"leases/a/b", "namespaces/b"}, "new"));
  EXPECT_THAT(steps_of(plan), ::testing::ElementsAre("replace leases/a/b", "create namespaces/a",
                                                     "create pods/a/b", "delete namespaces/b"));
  EXPECT_THAT(findings_of(plan), ::testing::IsEmpty());
}

TEST(RestorePlanTest, SkipsWhatWouldDestroyAnObjectOrAVolume) {
  const Stored shop = name_space("shop"), data = claim("shop/data", "first");
  const Stored lease("Lease", "leases/shop/leader"), web("Deployment", "deployments/shop/web");
  const Stored disk = volume("first", "Delete").bound_to(data);
  const Entries past = entries_of({shop, data, disk, lease, web.finalizer("a")});
  const Entries live = entries_of(
      {shop, claim("shop/data", "second").uid("2"), lease.with("/spec/holderIdentity", "b"),
       web.finalizer("a").with("/spec/image", "bad"), name_space("new"),
       Stored("Service", "services/specs/shop/public").finalizer("balancer"),
       Stored("Pod", "pods/shop/new")});
  const Plan plan = restore_all(past, live);
  EXPECT_THAT(findings_of(plan),
              ::testing::ElementsAre("leader_lease leaves out leases/shop/leader",
                                     "another_object leaves out persistentvolumeclaims/shop/data",
                                     "finalizer leaves out namespaces/new",
                                     "finalizer leaves out services/specs/shop/public",
                                     "volume_erased leaves out persistentvolumes/first"));
  EXPECT_THAT(steps_of(plan),
              ::testing::IsSupersetOf({"replace deployments/shop/web", "delete pods/shop/new",
                                       "skip persistentvolumes/first"}));
  EXPECT_THAT(steps_of(restore_all(past, live, {data.key()})),
              ::testing::IsSupersetOf(
                  {"replace persistentvolumeclaims/shop/data", "create persistentvolumes/first"}));
}

TEST(RestorePlanTest, GivesNoLiveObjectAnOwnerThatIsGone) {
  const Stored set("StatefulSet", "statefulsets/shop/db"), data = claim("shop/data", "disk");
  const Plan plan =
      restore_all(entries_of({name_space("shop"), set, data.owned_by(set)}),
                  entries_of({name_space("shop"), set.uid("2"), data.owned_by(set.uid("2"))}));
  EXPECT_THAT(steps_of(plan), ::testing::Each(::testing::StartsWith("skip")));
  EXPECT_THAT(findings_of(plan),
              ::testing::Contains("owner_gone leaves out persistentvolumeclaims/shop/data"));
}

TEST(RestorePlanTest, AnOwnerStaysIfANamedDependentIsSkipped) {
  const Stored set("StatefulSet", "statefulsets/shop/db"), secret("Secret", "secrets/shop/db");
  Entries past = entries_of({set, secret.owned_by(set)});
  past[secret.key()].readability = Readability::kRejected;
  const Entries live = entries_of({set.uid("2"), secret.uid("3").owned_by(set.uid("2"))});
  EXPECT_THAT(steps_of(restore_all(past, live, {set.key(), secret.key()})),
              ::testing::Each(::testing::StartsWith("skip")));
}

TEST(RestorePlanTest, SkipsADefinitionWhoseVersionsItCannotRead) {
  const std::string key = definition("databases").key();
  const Plan plan = restore_all({{key, entry_of(key, "k8s:enc:aescbc:v1:key:old")}},
                                {{key, entry_of(key, "k8s:enc:aescbc:v1:key:new")}});
  EXPECT_THAT(findings_of(plan),
              ::testing::ElementsAre(::testing::StartsWith("unreadable leaves out")));
}

TEST(RestorePlanTest, SkipsAStatefulSetThatWouldDeleteAClaim) {
  const Stored second = claim("shop/data-db-1", "b"), pod("Pod", "pods/shop/db-1");
  const Plan plan = restore_all(entries_of({pruning_set(1), second, pod}),
                                entries_of({pruning_set(2), second, pod}));
  EXPECT_THAT(steps_of(plan), ::testing::ElementsAre("skip statefulsets/shop/db"));
}

TEST(RestorePlanTest, WarnsOfANodePortThatKubeApiServerDoesNotKnow) {
  const Stored shop = name_space("shop");
  const Stored web =
      Stored("Service", "services/specs/shop/web").with("/spec/ports/0/nodePort", 30080);
  const Entries past = entries_of({shop, web});
  EXPECT_THAT(findings_of(restore_all(past, entries_of({shop}))),
              ::testing::ElementsAre("port_not_reserved at services/specs/shop/web"));
  EXPECT_THAT(findings_of(restore_all(past, entries_of({shop, web.with("/spec/type", "bad")}))),
              ::testing::IsEmpty());
}

TEST(RestorePlanTest, WarnsOfWhatKubernetesWillDeleteAgain) {
  const Stored tenant("Tenant", "example.com/tenants/a");
  const Plan plan = restore_all(entries_of({name_space("shop").owned_by(tenant),
                                            Stored("Secret", "secrets/shop/a").terminating(),
                                            Stored("Secret", "secrets/gone/a")}),
                                {});
  EXPECT_THAT(steps_of(plan), ::testing::Each(::testing::StartsWith("create")));
  EXPECT_THAT(findings_of(plan), ::testing::ElementsAre("owner_gone at namespaces/shop",
                                                        "container_gone at secrets/gone/a",
                                                        "terminating at secrets/shop/a"));
}

}  // namespace
}  // namespace keelson::undo
