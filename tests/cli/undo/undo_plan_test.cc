// One accident a test, with the plan that undoes it.
#include "cli/undo/plan/undo_plan.h"

#include <gmock/gmock.h>

#include "cli/undo/plan/take_back.h"
#include "tests/cli/undo/objects.h"

namespace keelson::undo {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class UndoPlanTest : public ::testing::Test {
 protected:
  Plan undo(const std::vector<Stored>& named, Mistake mistake = Mistake::kDeletion) {
    request_.named.clear();
    for (const Stored& each : named) request_.named.insert(each.key());
    request_.mistake = mistake;
    return plan_undo(states(), request_);
  }
  States states() const { return {past_, live_, kRoot}; }
  std::vector<std::string> take_back(const Plan& plan) const {
    return take_back_commands(states(), request_, plan, 9, " --flag");
  }

  const Stored shop_ = name_space("shop");
  const Stored web_{"Deployment", "deployments/shop/web"};
  const Stored web_set_ = Stored("ReplicaSet", "replicasets/shop/web-1").owned_by(web_);
  const Stored web_pod_ = Stored("Pod", "pods/shop/web-1-a").owned_by(web_set_);
  const Stored secret_{"Secret", "secrets/shop/db"};
  const Stored data_ = claim("shop/data", "disk");
  const Stored retained_ = volume("disk", "Retain").bound_to(data_);
  const Stored database_{"Database", "example.com/databases/shop/db"};
  Entries past_, live_;
  UndoRequest request_;
};

TEST_F(UndoPlanTest, ClaimsPrecedeWorkloadsAndOwnersPrecedeDependents) {
  past_ = entries_of({shop_, web_, web_set_, web_pod_, data_, retained_, name_space("other")});
  live_ = entries_of({retained_.with("/status/phase", "Released")});
  const Plan plan = undo({shop_});
  EXPECT_THAT(steps_of(plan),
              ElementsAre("create namespaces/shop", "create persistentvolumeclaims/shop/data",
                          "create deployments/shop/web", "create replicasets/shop/web-1",
                          "create pods/shop/web-1-a"));
  EXPECT_THAT(findings_of(plan), IsEmpty());
  EXPECT_THAT(take_back(plan), ElementsAre("kubectl delete namespace/shop"));
}

TEST_F(UndoPlanTest, LeavesOutWhatControllersMakeAnew) {
  const Stored service = Stored("Service", "services/specs/shop/web").with("/spec/selector/a", "b");
  const Stored cron("CronJob", "cronjobs/shop/mail");
  past_ = entries_of({shop_, web_, web_set_, web_pod_.with("/spec/nodeName", "n1"), service, cron,
                      Stored("Job", "jobs/shop/mail-1").owned_by(cron),
                      Stored("Endpoints", "services/endpoints/shop/web"),
                      Stored("EndpointSlice", "endpointslices/shop/web-a").owned_by(service),
                      Stored("Endpoints", "services/endpoints/shop/by-hand"),
                      Stored("Pod", "pods/shop/bare").with("/spec/nodeName", "n1")});
  const Plan plan = undo({shop_});
  EXPECT_THAT(steps_of(plan),
              ElementsAre("create namespaces/shop", "create services/endpoints/shop/by-hand",
                          "create services/specs/shop/web", "create cronjobs/shop/mail",
                          "create deployments/shop/web", "create pods/shop/bare",
                          "create replicasets/shop/web-1"));
  EXPECT_EQ(plan.left_to_controllers, 4);
}

TEST_F(UndoPlanTest, ADefinitionBringsBackItsObjectsAndTheirDependents) {
  past_ = entries_of({shop_, definition("databases"), database_, secret_.owned_by(database_), web_,
                      name_space("gone"), Stored("Database", "example.com/databases/gone/db")});
  live_ = entries_of({shop_});
  const Plan plan = undo({definition("databases")});
  EXPECT_THAT(steps_of(plan),
              ElementsAre(::testing::EndsWith("databases.example.com"),
                          "create example.com/databases/shop/db", "create secrets/shop/db"));
  EXPECT_THAT(findings_of(plan),
              ElementsAre("container_gone leaves out example.com/databases/gone/db",
                          "operator_runs at example.com/databases/shop/db"));
}

TEST_F(UndoPlanTest, AnObjectBringsBackWhatItCannotExistWithout) {
  const Stored tenant("Tenant", "example.com/tenants/a");
  past_ = entries_of({definition("tenants"), tenant, shop_.owned_by(tenant), secret_, web_,
                      name_space("other").owned_by(tenant)});
  EXPECT_THAT(
      steps_of(undo({secret_})),
      ElementsAre(::testing::EndsWith("tenants.example.com"), "create example.com/tenants/a",
                  "create namespaces/shop", "create secrets/shop/db"));
}

TEST_F(UndoPlanTest, ANamespaceThatWasCreatedAgainKeepsAllThatItHas) {
  past_ = entries_of({shop_, web_, web_set_, web_pod_, secret_, data_,
                      Stored("ConfigMap", "configmaps/shop/of-web").owned_by(web_)});
  live_ = entries_of({shop_.uid("2"), web_.uid("3"), claim("shop/data", "new").uid("4"),
                      Stored("ConfigMap", "configmaps/shop/new")},
                     2);
  for (const Mistake mistake : {Mistake::kDeletion, Mistake::kChange}) {
    const Plan plan = undo({shop_}, mistake);
    EXPECT_THAT(steps_of(plan), ElementsAre("create secrets/shop/db"));
    EXPECT_THAT(findings_of(plan),
                ElementsAre("another_object leaves out deployments/shop/web",
                            "another_object at namespaces/shop",
                            "another_object leaves out persistentvolumeclaims/shop/data",
                            "owner_gone leaves out configmaps/shop/of-web"));
    EXPECT_THAT(take_back(plan), ElementsAre("keelson undo namespace/shop --to-revision=9 --flag"));
  }
  EXPECT_THAT(steps_of(undo({shop_, data_})),
              ElementsAre("replace persistentvolumeclaims/shop/data", "create secrets/shop/db"));
}

TEST_F(UndoPlanTest, ARepeatFailsIfAControllerWasFasterThanTheInterruptedUndo) {
  const Stored set("StatefulSet", "statefulsets/shop/db"), owned = data_.owned_by(set);
  const auto fails = [&](const std::vector<Stored>& named) {
    return std::ranges::any_of(
        undo(named).findings, [&](const Finding& each) { return defeats_request(each, request_); });
  };
  past_ = entries_of({shop_, set, owned, retained_});
  live_ = entries_of({shop_, set, owned.uid("2"), retained_}, 2);
  EXPECT_TRUE(fails({shop_}));
  EXPECT_FALSE(fails({shop_, owned}));
  EXPECT_THAT(steps_of(undo({shop_, owned})),
              ElementsAre("replace persistentvolumeclaims/shop/data"));
  live_ = entries_of({shop_, set.uid("2"), data_.uid("3"), retained_}, 2);
  EXPECT_FALSE(fails({shop_})) << "a deployment tool has made both";
}

TEST_F(UndoPlanTest, ABadChangeIsSetBackButFinalizersAndVolumesStay) {
  const Stored guarded = Stored("Service", "services/specs/shop/public").finalizer("balancer");
  const Stored set("StatefulSet", "statefulsets/shop/new");
  past_ = entries_of({shop_, web_, web_set_, web_pod_, secret_, guarded});
  live_ = entries_of({shop_, web_.with("/spec/image", "bad"), web_set_.with("/spec/replicas", 0),
                      Stored("ReplicaSet", "replicasets/shop/web-2").owned_by(web_),
                      secret_.with("/status/seen", true), guarded.with("/spec/port", 1),
                      Stored("NetworkPolicy", "networkpolicies/shop/deny"),
                      claim("shop/loose", "a"), set, claim("shop/owned", "b").owned_by(set)});
  const Plan plan = undo({shop_}, Mistake::kChange);
  EXPECT_THAT(steps_of(plan),
              ElementsAre("replace deployments/shop/web", "delete networkpolicies/shop/deny"));
  EXPECT_THAT(findings_of(plan),
              ElementsAre("finalizer leaves out services/specs/shop/public",
                          "finalizer leaves out persistentvolumeclaims/shop/loose",
                          "dependent_in_use leaves out statefulsets/shop/new"));
  EXPECT_THAT(steps_of(undo({shop_})), IsEmpty());
  EXPECT_THAT(steps_of(undo({guarded}, Mistake::kChange)),
              ElementsAre("replace services/specs/shop/public"));
}

TEST_F(UndoPlanTest, SettingBackADefinitionLeavesItsObjectsAlone) {
  past_ = entries_of({shop_, definition("databases"), database_});
  live_ = entries_of({shop_, definition("databases").with("/spec/scope", "bad"),
                      Stored("Database", "example.com/databases/shop/new")});
  EXPECT_THAT(steps_of(undo({definition("databases")}, Mistake::kChange)),
              ElementsAre(::testing::StartsWith("replace apiextensions")));
}

TEST_F(UndoPlanTest, ADeletionThatHangsIsEnded) {
  past_ = entries_of({shop_, data_, retained_, secret_});
  live_ = entries_of({shop_.terminating(), data_.terminating(), retained_});
  EXPECT_THAT(steps_of(undo({shop_})),
              ElementsAre("revive namespaces/shop", "revive persistentvolumeclaims/shop/data",
                          "create secrets/shop/db"));
}

TEST_F(UndoPlanTest, FollowsAndChecksTheVolumeOfAClaim) {
  const auto findings_with = [&](const Stored& then, const std::vector<Stored>& now) {
    past_ = entries_of({shop_, data_, then});
    live_ = entries_of(now);
    return findings_of(undo({shop_}));
  };
  const Stored erased = volume("disk", "Delete").bound_to(data_);
  const auto at_claim = [](const std::string& hazard) {
    return hazard + " at persistentvolumeclaims/shop/data";
  };
  EXPECT_THAT(findings_with(retained_, {}), ElementsAre("volume_gone at persistentvolumes/disk"));
  EXPECT_EQ(steps_of(undo({shop_})).back(), "create persistentvolumes/disk");
  EXPECT_THAT(findings_with(erased, {}), ElementsAre(at_claim("volume_gone")));
  EXPECT_EQ(steps_of(undo({shop_})).back(), "create persistentvolumeclaims/shop/data");
  EXPECT_THAT(findings_with(erased, {erased.with("/status/phase", "Released")}),
              ElementsAre(at_claim("volume_gone")));
  EXPECT_THAT(findings_with(retained_, {retained_.bound_to(claim("other/data", "disk"))}),
              ElementsAre(at_claim("volume_taken")));
  EXPECT_THAT(
      findings_with(retained_, {volume("again", "Retain").with("/spec/csi/volumeHandle", "disk")}),
      ElementsAre("volume_taken leaves out persistentvolumes/disk", at_claim("volume_gone")));
}

TEST_F(UndoPlanTest, NamingAnOwnerDoesNotGiveItsClaimToTheGarbageCollector) {
  const Stored set("StatefulSet", "statefulsets/shop/db"), again = set.uid("2");
  past_ = entries_of({shop_, set, data_.owned_by(set), retained_});
  live_ = entries_of({shop_, again, claim("shop/data", "new").uid("3").owned_by(again), retained_});
  EXPECT_THAT(steps_of(undo({set})), IsEmpty());
  EXPECT_THAT(findings_of(undo({set})),
              ::testing::Contains("dependent_in_use leaves out statefulsets/shop/db"));
  EXPECT_THAT(
      steps_of(undo({set, data_})),
      ElementsAre("replace statefulsets/shop/db", "replace persistentvolumeclaims/shop/data"));
}

TEST_F(UndoPlanTest, AnOwnerStaysIfANamedDependentCannotBeSetBack) {
  const Stored set("StatefulSet", "statefulsets/shop/db"), again = set.uid("2");
  past_ = entries_of({shop_, set, secret_.owned_by(set)});
  past_[secret_.key()].readability = Readability::kRejected;
  live_ = entries_of({shop_, again, secret_.uid("3").owned_by(again)});
  const Plan plan = undo({set, secret_});
  EXPECT_THAT(steps_of(plan), IsEmpty());
  EXPECT_THAT(findings_of(plan),
              ::testing::IsSupersetOf({"dependent_in_use leaves out statefulsets/shop/db",
                                       "retired_key leaves out secrets/shop/db"}));
}

TEST_F(UndoPlanTest, ANamedClaimThatANewOwnerHasAdoptedReturnsToTheOldOne) {
  const Stored set("StatefulSet", "statefulsets/shop/db"), again = set.uid("2");
  past_ = entries_of({shop_, set, data_.owned_by(set), retained_});
  live_ = entries_of({shop_, again, data_.owned_by(again), retained_});
  EXPECT_THAT(
      steps_of(undo({set, data_})),
      ElementsAre("replace statefulsets/shop/db", "replace persistentvolumeclaims/shop/data"));
  EXPECT_THAT(steps_of(undo({data_})), IsEmpty());
}

TEST_F(UndoPlanTest, ANewDependentThatIsNamedGoesWithItsOwner) {
  const Stored again = web_.uid("2");
  past_ = entries_of({shop_, web_});
  live_ = entries_of({shop_, again, data_.owned_by(again)});
  EXPECT_THAT(steps_of(undo({web_})), IsEmpty());
  EXPECT_THAT(steps_of(undo({web_, data_})), ElementsAre("replace deployments/shop/web"));
}

TEST_F(UndoPlanTest, AWorkloadBringsBackTheClaimsOfItsPods) {
  const Stored set("StatefulSet", "statefulsets/shop/db");
  const Stored pod = Stored("Pod", "pods/shop/db-0")
                         .owned_by(set)
                         .with("/spec/nodeName", "n1")
                         .with("/spec/volumes/0/persistentVolumeClaim/claimName", "data");
  past_ = entries_of({shop_, set, pod, data_, retained_});
  live_ = entries_of({shop_, set.with("/spec/replicas", 0), retained_});
  EXPECT_THAT(
      steps_of(undo({set}, Mistake::kChange)),
      ElementsAre("create persistentvolumeclaims/shop/data", "replace statefulsets/shop/db"));
}

TEST_F(UndoPlanTest, TakingBackSparesWhatHadOutlivedItsOwner) {
  past_ = entries_of({shop_, web_, web_set_, secret_.owned_by(web_)});
  live_ = entries_of({shop_, secret_});
  EXPECT_THAT(
      take_back(undo({web_})),
      ElementsAre("kubectl delete deployment/web replicaset/web-1 -n shop --cascade=orphan"));
}

TEST_F(UndoPlanTest, NoObjectIsLeftInAVersionThatItsDefinitionLacks) {
  const Stored first = definition("databases");
  const Stored second =
      first.with("/spec/versions/0/name", "v2").with("/status/storedVersions/0", "v2");
  past_ = entries_of({shop_, first, database_});
  live_ = entries_of({shop_, second});
  EXPECT_THAT(steps_of(undo({first, database_}, Mistake::kChange)), IsEmpty());
  EXPECT_THAT(findings_of(undo({first, database_}, Mistake::kChange)),
              ElementsAre(::testing::StartsWith("unknown_version leaves out apiextensions"),
                          "unknown_version leaves out example.com/databases/shop/db"));
}

TEST_F(UndoPlanTest, WhatHasRunSinceIsNotSetBack) {
  const Stored job = Stored("Job", "jobs/shop/once").with("/apiVersion", "batch/v1");
  const Stored bare("Pod", "pods/shop/bare");
  past_ = entries_of({shop_, job, bare});
  live_ = entries_of({shop_, job.with("/metadata/labels/a", "b").with("/status/succeeded", 1),
                      bare.with("/spec/nodeName", "n1"),
                      Stored("Pod", "pods/shop/new").with("/spec/nodeName", "n1")});
  EXPECT_THAT(findings_of(undo({shop_}, Mistake::kChange)),
              ElementsAre("has_run leaves out jobs/shop/once", "has_run leaves out pods/shop/bare",
                          "has_run leaves out pods/shop/new"));
}

TEST_F(UndoPlanTest, WhatMayHaveFinishedSinceDoesNotRunAgain) {
  const Stored job = Stored("Job", "jobs/shop/migrate").with("/apiVersion", "batch/v1");
  const Stored done = Stored("Job", "jobs/shop/done")
                          .with("/apiVersion", "batch/v1")
                          .with("/status/conditions/0", {{"type", "Complete"}, {"status", "True"}});
  const Stored once = Stored("Pod", "pods/shop/once").with("/spec/restartPolicy", "Never");
  const Stored of_job =
      Stored("Pod", "pods/shop/migrate-a").with("/spec/restartPolicy", "Never").owned_by(job);
  past_ = entries_of({shop_, job, done, once, of_job});
  live_ = entries_of({shop_});
  const Plan plan = undo({shop_}, Mistake::kChange);
  EXPECT_THAT(steps_of(plan), ElementsAre("create jobs/shop/done"));
  EXPECT_THAT(findings_of(plan), ElementsAre("has_run leaves out jobs/shop/migrate",
                                             "has_run leaves out pods/shop/once"));
  EXPECT_THAT(steps_of(undo({job}, Mistake::kChange)),
              ElementsAre("create jobs/shop/migrate", "create pods/shop/migrate-a"));
  EXPECT_THAT(findings_of(undo({shop_})), IsEmpty());
}

TEST_F(UndoPlanTest, AStatefulSetIsNotScaledDownOntoItsClaims) {
  const Stored second = claim("shop/data-db-1", "b"), pod("Pod", "pods/shop/db-1");
  const auto findings = [&](const Stored& past_set, const std::vector<Stored>& live) {
    past_ = entries_of({shop_, past_set});
    live_ = entries_of(live);
    return findings_of(undo({past_set}, Mistake::kChange));
  };
  const auto is_refused = ElementsAre("dependent_in_use leaves out statefulsets/shop/db");
  const std::vector<Stored> scaled_up = {shop_, pruning_set(3), second, pod};
  EXPECT_THAT(findings(pruning_set(1), scaled_up), is_refused);
  EXPECT_THAT(
      steps_of(undo({pruning_set(1), second}, Mistake::kChange)),
      ElementsAre("replace statefulsets/shop/db", "delete persistentvolumeclaims/shop/data-db-1"));
  EXPECT_THAT(findings(pruning_set(3).with("/spec/ordinals/start", 2), scaled_up), is_refused);
  EXPECT_THAT(findings(pruning_set(1), {shop_, second, pod}), is_refused) << "it adopts the pod";

  EXPECT_THAT(findings(pruning_set(2), scaled_up), IsEmpty());
  EXPECT_THAT(findings(pruning_set(1), {shop_, pruning_set(3), second}), IsEmpty());
  EXPECT_THAT(
      findings(pruning_set(1).with("/spec/persistentVolumeClaimRetentionPolicy", {}), scaled_up),
      IsEmpty());
}

TEST_F(UndoPlanTest, AClaimThatIsNamedToComeBackIsNotScaledAway) {
  const Stored second = claim("shop/data-db-1", "b"), pod("Pod", "pods/shop/db-1");
  const auto is_refused = ::testing::Contains("dependent_in_use leaves out statefulsets/shop/db");
  past_ = entries_of({shop_, pruning_set(1), second});
  live_ = entries_of({shop_, pruning_set(2), second.with("/metadata/labels/a", "b"), pod});
  EXPECT_THAT(findings_of(undo({pruning_set(1), second}, Mistake::kChange)), is_refused);
  live_ = entries_of({shop_, pruning_set(2), pod});
  EXPECT_THAT(findings_of(undo({shop_}, Mistake::kChange)), is_refused);
}

TEST_F(UndoPlanTest, AnEncryptedStatefulSetMayScaleDownThePodsThatItAdopts) {
  const std::string set = pruning_set(1).key();
  past_ = live_ = entries_of({shop_});
  past_[set] = entry_of(set, "k8s:enc:aescbc:v1:key:...");
  EXPECT_THAT(steps_of(undo({shop_}, Mistake::kChange)),
              ElementsAre("create statefulsets/shop/db"));
  const Stored orphan = Stored("Pod", "pods/shop/db-1").with("/spec/nodeName", "n1");
  live_ = entries_of({shop_, orphan});
  EXPECT_THAT(findings_of(undo({shop_}, Mistake::kChange)),
              ::testing::Contains("unreadable leaves out statefulsets/shop/db"));
}

TEST_F(UndoPlanTest, TheSettingsOfTheDefaultServiceAccountAreNotLeftToItsController) {
  const Stored plain("ServiceAccount", "serviceaccounts/shop/default");
  const Stored pulling = plain.with("/imagePullSecrets/0/name", "registry");
  for (const auto& [past, live] : {std::pair(pulling, plain), std::pair(plain, pulling)}) {
    past_ = entries_of({shop_, past});
    live_ = entries_of({shop_, live});
    EXPECT_THAT(steps_of(undo({shop_}, Mistake::kChange)),
                ElementsAre("replace serviceaccounts/shop/default"));
  }
  live_ = entries_of({shop_, plain.uid("2")});
  EXPECT_THAT(findings_of(undo({shop_})), IsEmpty());
  past_ = entries_of({shop_, pulling});
  EXPECT_THAT(findings_of(undo({shop_})),
              ElementsAre("another_object leaves out serviceaccounts/shop/default"));
}

TEST_F(UndoPlanTest, ReportsWhatWasBeingDeletedBeforeItsNamespace) {
  past_ = entries_of({shop_, data_.terminating(), web_, web_set_, web_pod_.terminating()});
  EXPECT_THAT(findings_of(undo({shop_})),
              ElementsAre("terminating leaves out persistentvolumeclaims/shop/data"));
  live_ = entries_of({shop_, data_}, 2);
  EXPECT_THAT(findings_of(undo({shop_})), IsEmpty());
}

TEST_F(UndoPlanTest, ANamedJobComesBackAndMayExpire) {
  const Stored cron("CronJob", "cronjobs/shop/mail");
  const Stored job =
      Stored("Job", "jobs/shop/by-hand").with("/apiVersion", "batch/v1").owned_by(cron);
  past_ = entries_of({shop_, cron, job});
  live_ = entries_of({shop_, cron});
  EXPECT_THAT(steps_of(undo({job})), ElementsAre("create jobs/shop/by-hand"));
  past_ = entries_of(
      {shop_,
       job.with("/metadata/ownerReferences", nullptr).with("/spec/ttlSecondsAfterFinished", 0)});
  EXPECT_THAT(find_losses(states(), undo({job})), IsEmpty());
}

TEST_F(UndoPlanTest, AVolumeIsNotBroughtBackToBeErased) {
  const Stored erased = volume("disk", "Delete").bound_to(data_);
  past_ = entries_of({erased});
  EXPECT_THAT(findings_of(undo({erased})),
              ElementsAre("volume_erased leaves out persistentvolumes/disk"));
}

TEST_F(UndoPlanTest, ATakenAddressOrNodePortLeavesAServiceOut) {
  const Stored service("Service", "services/specs/shop/web"),
      other("Service", "services/specs/a/b");
  for (const auto& [pointer, value] : std::map<std::string, nlohmann::json>{
           {"/spec/clusterIPs/0", "10.96.0.7"}, {"/spec/ports/0/nodePort", 30080}}) {
    past_ = entries_of({shop_, service.with(pointer, value)});
    live_ = entries_of({shop_, other.with(pointer, value)});
    EXPECT_THAT(findings_of(undo({service})),
                ElementsAre("address_taken leaves out services/specs/shop/web"));
  }
  past_ = entries_of({shop_, service.with("/spec/clusterIPs/0", "None")});
  live_ = entries_of({shop_, other.with("/spec/clusterIPs/0", "None")});
  EXPECT_THAT(steps_of(undo({service})), ElementsAre("create services/specs/shop/web"));
}

TEST_F(UndoPlanTest, AServiceThatThePlanDeletesGivesUpItsNodePort) {
  const auto service = [](const std::string& name) {
    return Stored("Service", "services/specs/shop/" + name).with("/spec/ports/0/nodePort", 30080);
  };
  past_ = entries_of({shop_, service("web")});
  live_ = entries_of({shop_, service("renamed")});
  EXPECT_THAT(steps_of(undo({shop_}, Mistake::kChange)),
              ElementsAre("create services/specs/shop/web", "delete services/specs/shop/renamed"));
  live_ = entries_of({shop_, service("web"), service("renamed")});  // the command has died
  EXPECT_THAT(steps_of(undo({shop_}, Mistake::kChange)),
              ElementsAre("delete services/specs/shop/renamed"));
  live_ = entries_of({shop_, service("renamed").finalizer("balancer")});
  EXPECT_THAT(steps_of(undo({shop_}, Mistake::kChange)), IsEmpty());
}

TEST_F(UndoPlanTest, ANodeDoesNotShareItsPodRange) {
  const auto node = [](const std::string& name, const std::string& range) {
    return Stored("Node", "minions/" + name).with("/spec/podCIDRs/0", range);
  };
  const Stored old = node("old", "10.244.1.0/24");
  past_ = entries_of({old});
  live_ = entries_of({node("new", "10.244.1.0/24")});
  EXPECT_THAT(findings_of(undo({old})), ElementsAre("address_taken leaves out minions/old"));
  live_ = entries_of({node("new", "10.244.2.0/24")});
  EXPECT_THAT(steps_of(undo({old})), ElementsAre("create minions/old"));
}

TEST_F(UndoPlanTest, EncryptedValuesComeLastAndNotUnderARetiredKey) {
  past_ = entries_of({shop_, web_, web_set_});
  past_[secret_.key()] = entry_of(secret_.key(), "k8s:enc:aescbc:v1:old:...");
  EXPECT_EQ(steps_of(undo({shop_})).back(), "create secrets/shop/db");
  EXPECT_THAT(findings_of(undo({web_})), ElementsAre("unreadable leaves out secrets/shop/db"));
  past_[secret_.key()].readability = Readability::kKeyUnchecked;
  const Plan unchecked = undo({shop_});
  ASSERT_THAT(findings_of(unchecked), ElementsAre("unchecked_key leaves out secrets/shop/db"));
  EXPECT_TRUE(defeats_request(unchecked.findings[0], {}));
  past_[secret_.key()].readability = Readability::kRejected;
  EXPECT_THAT(findings_of(undo({shop_, secret_})),
              ElementsAre("retired_key leaves out secrets/shop/db"));
}

TEST_F(UndoPlanTest, RefusesWhatNoUndoCanDo) {
  const Stored lease("Lease", "leases/shop/leader"), system = name_space("kube-system");
  past_ = entries_of({shop_, lease, secret_.terminating(), system});
  live_ = entries_of({shop_, lease.with("/spec/holderIdentity", "b"), system, name_space("new")});
  const Plan plan = undo({lease, secret_, name_space("new")}, Mistake::kChange);
  EXPECT_THAT(steps_of(plan), IsEmpty());
  EXPECT_THAT(findings_of(plan), ElementsAre("leader_lease leaves out leases/shop/leader",
                                             "terminating leaves out secrets/shop/db",
                                             "container_is_new leaves out namespaces/new"));
  live_ = entries_of({system.uid("of another cluster")});
  EXPECT_THAT(steps_of(undo({shop_})), IsEmpty());
  EXPECT_THAT(findings_of(undo({shop_})),
              ElementsAre("other_cluster leaves out namespaces/kube-system"));
}

TEST_F(UndoPlanTest, APlanThatIsMadeAgainOverwritesOnlyWhatWasShown) {
  const Stored settings("ConfigMap", "configmaps/shop/settings");
  past_ = entries_of({shop_, web_, secret_, settings});
  live_ = entries_of({shop_, web_.with("/spec/image", "bad"), secret_, settings});
  request_.confirmed = overwritten_by(undo({shop_}, Mistake::kChange), live_);
  live_ = entries_of({shop_, web_.with("/spec/image", "bad"), secret_.with("/data/a", "b")});
  const Plan plan = undo({shop_}, Mistake::kChange);
  EXPECT_THAT(steps_of(plan),
              ElementsAre("create configmaps/shop/settings", "replace deployments/shop/web"));
  EXPECT_THAT(findings_of(plan), ElementsAre("not_confirmed leaves out secrets/shop/db"));
}

TEST_F(UndoPlanTest, APlanThatIsMadeAgainLeavesAnObjectOutForTheSameReason) {
  past_ = entries_of({shop_, pruning_set(1)});
  live_ = entries_of(
      {shop_, pruning_set(2), claim("shop/data-db-1", "b"), Stored("Pod", "pods/shop/db-1")});
  const Plan shown = undo({pruning_set(1)}, Mistake::kChange);
  request_.confirmed = overwritten_by(shown, live_);
  EXPECT_EQ(findings_of(undo({pruning_set(1)}, Mistake::kChange)), findings_of(shown));
}

TEST_F(UndoPlanTest, OnlyObjectsThatNoControllerMakesCountAsLost) {
  past_ = entries_of({shop_, web_, web_set_, web_pod_, secret_, data_});
  const Plan plan = undo({shop_});
  live_ = entries_of({shop_, web_, secret_.terminating(), data_.uid("2")}, 2);
  EXPECT_THAT(find_losses(states(), plan), ElementsAre(data_.key(), secret_.key()));
}

TEST_F(UndoPlanTest, OnlyTheReturnOfTheBadStateCountsAsARelapse) {
  const Stored bad = web_.with("/spec/image", "bad");
  const Stored noted = secret_.with("/metadata/annotations/by-a-controller", "2");
  const Stored deny("NetworkPolicy", "networkpolicies/shop/deny");
  past_ = entries_of({shop_, web_, secret_});
  const Entries before = live_ = entries_of({shop_, bad, noted, deny});
  const Plan plan = undo({shop_}, Mistake::kChange);
  live_ =
      entries_of({shop_, bad.with("/metadata/annotations/revision", "4"), noted, deny.uid("2")});
  EXPECT_THAT(find_relapses(states(), plan, before), ElementsAre(web_.key(), deny.key()));
  live_ = entries_of({shop_, web_.with("/spec/replicas", 5), noted});
  EXPECT_THAT(find_relapses(states(), plan, before), IsEmpty());
}

}  // namespace
}  // namespace keelson::undo
