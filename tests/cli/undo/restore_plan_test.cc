// What a restore into a running store skips, and what it only warns of.
#include "cli/undo/plan/restore_plan.h"

#include <gmock/gmock.h>

#include <algorithm>

#include "cli/undo/plan/neighbours.h"
#include "tests/cli/undo/objects.h"

namespace keelson::undo {
namespace {

using ::testing::ElementsAre, ::testing::IsEmpty;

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
  EXPECT_THAT(steps_of(plan), ElementsAre("replace leases/a/b", "create namespaces/a",
                                          "create pods/a/b", "delete namespaces/b"));
  EXPECT_THAT(findings_of(plan), IsEmpty());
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
              ElementsAre("leader_lease leaves out leases/shop/leader",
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
  EXPECT_THAT(findings_of(plan), ElementsAre(::testing::StartsWith("unreadable leaves out")));
}

TEST(RestorePlanTest, SkipsAStatefulSetThatWouldDeleteAClaim) {
  const Stored second = claim("shop/data-db-1", "b"), pod("Pod", "pods/shop/db-1");
  const Plan plan = restore_all(entries_of({pruning_set(1), second, pod}),
                                entries_of({pruning_set(2), second, pod}));
  EXPECT_THAT(steps_of(plan), ElementsAre("skip statefulsets/shop/db"));
}

Entry leased(const std::string& value, LeaseId lease) {
  Entry out = entry_of("key", value);
  out.lease = lease;
  return out;
}

// A restore set back a leader's key, and with --prune gave a held lock to a second client.
TEST(RestorePlanTest, LeavesALockToItsHolder) {
  const std::string root = kRoot;
  const Entries past = {{root + "app/cache", leased("old", 10)},
                        {root + "app/leader", leased("a", 10)},
                        {root + "app/lock/a", leased("", 10)}};
  const Entries live = {{root + "app/leader", leased("b", 11)},
                        {root + "app/lock/b", leased("", 11)}};
  const Plan plan = restore_all(past, live);
  EXPECT_THAT(steps_of(plan), ElementsAre("create app/cache", "skip app/leader", "skip app/lock/a",
                                          "skip app/lock/b"));
  EXPECT_EQ(plan.findings.size(), 3);
  EXPECT_TRUE(std::ranges::none_of(plan.findings, fails_restore));
  EXPECT_THAT(steps_of(restore_all(past, live, {root + "app/leader"})),
              ::testing::Contains("replace app/leader"));
}

TEST(RestorePlanTest, PrunesAnEventButNoLease) {
  const Stored event("Event", "events/shop/a"), lease("Lease", "leases/shop/leader");
  Entries live = entries_of({event, lease});
  live[event.key()].lease = 7;
  EXPECT_THAT(steps_of(restore_all({}, live)),
              ElementsAre("skip leases/shop/leader", "delete events/shop/a"));
}

// Two Services had one address, and so one got the traffic of the other.
TEST(RestorePlanTest, SkipsAServiceWhoseNodePortIsTaken) {
  const auto service = [](const std::string& path) {
    return Stored("Service", "services/specs/" + path).with("/spec/ports/0/nodePort", 30080);
  };
  const Stored shop = name_space("shop");
  const Entries past = entries_of({shop, service("shop/web")});
  const Entries live = entries_of({shop, service("other/web")});
  RestoreRequest request;
  request.keys = {service("shop/web").key()};
  request.named = {service("shop/web").key()};
  const Plan plan = plan_restore({past, live, kRoot}, request);
  ASSERT_THAT(findings_of(plan), ElementsAre("address_taken leaves out services/specs/shop/web"));
  EXPECT_TRUE(fails_restore(plan.findings[0]));
  EXPECT_THAT(findings_of(restore_all(past, live)), IsEmpty());  // --prune frees the port
}

TEST(RestorePlanTest, KeepsTheLiveBitmapOfNodePorts) {
  const Stored bitmap("RangeAllocation", "ranges/servicenodeports");
  const Entries past = entries_of({bitmap});
  EXPECT_THAT(steps_of(restore_all(past, entries_of({bitmap.with("/data", "more")}))),
              ElementsAre("skip ranges/servicenodeports"));
  EXPECT_THAT(steps_of(restore_all(past, {})), ElementsAre("create ranges/servicenodeports"));
}

TEST(RestorePlanTest, DoesNotStartTheDeletionOfALiveNamespaceAgain) {
  const Stored shop = name_space("shop");
  const Plan plan = restore_all(entries_of({shop.terminating()}), entries_of({shop}), {shop.key()});
  EXPECT_THAT(findings_of(plan), ElementsAre("terminating leaves out namespaces/shop"));
}

TEST(RestorePlanTest, GivesAClusterNothingThatItWouldDeleteOrMakeAnew) {
  const Stored system = name_space("kube-system"), shop = name_space("shop");
  const Stored set("ReplicaSet", "replicasets/shop/web"), gone("Tenant", "example.com/tenants/a");
  const Stored orphan = Stored("Secret", "secrets/shop/orphan").owned_by(gone);
  const Entries past =
      entries_of({system, shop, set, orphan, Stored("Secret", "secrets/gone/a"),
                  Stored("Pod", "pods/shop/web-1").owned_by(set).with("/spec/nodeName", "node"),
                  Stored("Secret", "secrets/shop/ending").terminating()});
  const Plan plan = restore_all(past, entries_of({system}));
  EXPECT_THAT(findings_of(plan),
              ::testing::UnorderedElementsAre("container_gone leaves out secrets/gone/a",
                                              "terminating leaves out secrets/shop/ending",
                                              "owner_gone leaves out secrets/shop/orphan"));
  EXPECT_THAT(steps_of(plan),
              ::testing::IsSupersetOf({"create replicasets/shop/web", "skip pods/shop/web-1"}));
  EXPECT_THAT(steps_of(restore_all(past, entries_of({system}), {orphan.key()})),
              ::testing::Contains("create secrets/shop/orphan"));
  EXPECT_THAT(steps_of(restore_all(past, {})), ::testing::Each(::testing::StartsWith("create")));
}

// The prefix of the namespace shop also overwrote the objects of shop-eu.
TEST(NeighboursTest, ALongerNameIsOneUnlessThePrefixIsMeantToBePartial) {
  const auto neighbour = [](const std::string& prefix, const std::vector<std::string>& keys) {
    Entries entries;
    for (const std::string& key : keys) entries[key] = {};
    return std::string(find_neighbour(entries, prefix));
  };
  EXPECT_EQ(neighbour("/shop", {"/shop/a", "/shop-eu/a"}), "/shop-eu/a");
  EXPECT_EQ(neighbour("/shop", {"/shops/a"}), "/shops/a");
  EXPECT_EQ(neighbour("/shop", {"/shop/a", "/shop2"}), "/shop2");
  EXPECT_EQ(neighbour("/db", {"/db", "/db-old"}), "/db-old");
  EXPECT_EQ(neighbour("/shop", {"/shop", "/shop/a/b", "/top/a"}), "");
  EXPECT_EQ(neighbour("/shop/", {"/shop/a/b", "/shop-eu/a"}), "");
  EXPECT_EQ(neighbour("/tenant-", {"/tenant-a/x", "/tenant-b/x"}), "");
  EXPECT_EQ(neighbour("key", {"key1", "key2"}), "");
}

TEST(RestorePlanTest, OnlyWarnsOfLooseEndsInAStoreWithoutACluster) {
  const Stored tenant("Tenant", "example.com/tenants/a");
  const Plan plan = restore_all(entries_of({name_space("shop").owned_by(tenant),
                                            Stored("Secret", "secrets/shop/a").terminating(),
                                            Stored("Secret", "secrets/gone/a")}),
                                {});
  EXPECT_THAT(steps_of(plan), ::testing::Each(::testing::StartsWith("create")));
  EXPECT_THAT(findings_of(plan),
              ElementsAre("owner_gone at namespaces/shop", "container_gone at secrets/gone/a",
                          "terminating at secrets/shop/a"));
}

}  // namespace
}  // namespace keelson::undo
