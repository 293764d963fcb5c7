// The rows of `keelson history`, and the moment before a deletion, from recorded changes.
#include <gmock/gmock.h>

#include "absl/strings/str_cat.h"
#include "backends/transfer/history/history.h"
#include "cli/undo/past/earlier_deletions.h"
#include "tests/cli/undo/objects.h"

namespace keelson::undo {
namespace {

// One change a second, each in a revision of its own, from revision 2 on.
class RecordedChanges final : public history::ChangeSource {
 public:
  void put(const Stored& object) {
    changes_.push_back({object.key(), object.value(), ++versions_[object.key()]});
  }
  void remove(const Stored& object) {
    versions_.erase(object.key());
    changes_.push_back({object.key(), "", 0});
  }
  Revision revision() const { return std::ssize(changes_) + 1; }
  void take_full_backup() { fulls_.push_back(revision()); }
  void prune_oldest() { fulls_.erase(fulls_.begin()); }
  static absl::Time time_of(Revision revision) { return absl::FromUnixSeconds(revision); }

  std::string name() const override { return "the record"; }
  absl::StatusOr<std::vector<Span>> list_spans(std::vector<std::string>&) override {
    std::vector<Span> out;
    for (size_t i = 0; i < fulls_.size(); ++i) {
      const Revision last = i + 1 < fulls_.size() ? fulls_[i + 1] : revision();
      out.push_back({fulls_[i], last, time_of(fulls_[i]), time_of(last)});
    }
    return out;
  }
  absl::Status read_base(const Span& span, const KeyFilter& filter, ChangeVisitor visit) override {
    return read_changes({1, span.first}, filter, visit);
  }
  absl::Status read_changes(const Span& span, const KeyFilter& filter,
                            ChangeVisitor visit) override {
    for (Revision revision = span.first + 1; revision <= span.last; ++revision) {
      const Recorded& each = changes_[revision - 2];
      Change change{revision, time_of(revision), each.key, each.version};
      if (each.version != 0) change.value = each.value;
      if (filter(each.key) && !visit(change)) break;
    }
    return absl::OkStatus();
  }

 private:
  struct Recorded {
    std::string key, value;
    int64_t version;
  };
  std::vector<Recorded> changes_;
  std::map<std::string, int64_t> versions_;
  std::vector<Revision> fulls_ = {1};
};

class HistoryTest : public ::testing::Test {
 protected:
  std::vector<std::string> rows(history::HistoryOptions options = {}) {
    options.selection.root = kRoot;
    std::vector<std::string> out;
    const auto report =
        history::read_history(record_, options, values_, [&](const history::Row& row) {
          std::string& text =
              out.emplace_back(absl::StrCat(row.revision, " ", std::string(name_of(row.kind)), " ",
                                            history::describe_key(row.key, kRoot)));
          if (!row.manager.empty()) text += " by " + row.manager;
          if (row.is_back) text += " again";
          if (row.continued) text += " continued";
          if (row.cascade_size > 0) absl::StrAppend(&text, " +", row.cascade_size);
        });
    EXPECT_TRUE(report.ok()) << report.status();
    return out;
  }
  absl::StatusOr<Revision> moment(const history::ObjectName& name) {
    std::vector<std::string> notes;
    return history::find_moment_before_deletion(record_, *record_.list_spans(notes), name, kRoot,
                                                values_);
  }
  // For an undo of the namespace, if that is deleted now and has these objects.
  EarlierDeletions earlier(const std::vector<Stored>& objects) {
    const Entries past = entries_of(objects), live;
    const Moment now{record_.revision(), record_.time_of(record_.revision())};
    return *find_earlier_deletions(record_, {past, live, kRoot}, {"shop"}, now, values_);
  }
  std::string note(const std::vector<Stored>& objects) { return earlier(objects).note; }
  // Revisions 2 to 6. Rows begin after them.
  void fill() {
    for (const Stored& each : {shop_, web_, set_, pod_, secret_}) record_.put(each);
    record_.take_full_backup();
    record_.prune_oldest();
  }

  const Stored shop_ = name_space("shop");
  const Stored web_{"Deployment", "deployments/shop/web"};
  const Stored set_ = Stored("ReplicaSet", "replicasets/shop/web-1").owned_by(web_);
  const Stored pod_ = Stored("Pod", "pods/shop/web-1-a").owned_by(set_);
  const Stored secret_{"Secret", "secrets/shop/db"};
  const ValueReader values_{nullptr};
  RecordedChanges record_;
};

TEST_F(HistoryTest, LeavesOutLeasesEventsAndStatusUnlessAskedFor) {
  fill();
  record_.put(Stored("Lease", "leases/shop/leader"));
  record_.put(Stored("Event", "events/shop/a"));
  record_.put(web_.with("/status/replicas", 1));
  record_.put(web_.with("/metadata/labels/a", "b"));
  record_.put(Stored("Event", "example.com/events/shop/a"));
  EXPECT_THAT(rows(), ::testing::ElementsAre("10 changed deployment/web in shop",
                                             "11 created events.example.com/a in shop"));
  EXPECT_EQ(rows({.selection = {}, .every_change = true}).size(), 5);
  EXPECT_THAT(rows({.selection = {.root = "", .types = {"lease"}}}),
              ::testing::ElementsAre("7 created lease/leader in shop"));
  EXPECT_THAT(rows({.selection = {.root = "", .namespaces = {"other"}}}), ::testing::IsEmpty());
  EXPECT_THAT(rows({.selection = {}, .since = record_.time_of(8), .until = record_.time_of(10)}),
              ::testing::ElementsAre("10 changed deployment/web in shop"));
}

TEST_F(HistoryTest, NotesAnEarlierDeletionAndWhatGoingBackBeforeItLoses) {
  using ::testing::EndsWith;
  fill();
  record_.remove(pod_);
  EXPECT_EQ(note({shop_, web_, set_, secret_}), "");
  record_.put(secret_.terminating());
  record_.put(pod_.uid("2"));
  const std::vector<Stored> objects = {shop_, web_, set_, pod_, secret_.terminating()};
  EXPECT_THAT(note(objects), EndsWith("secret/db in shop. For that, pass --to-revision=7"));
  EXPECT_EQ(earlier(objects).before_unfinished, 7);
  EXPECT_EQ(earlier({shop_, web_, set_, pod_}).before_unfinished, std::nullopt) << "it has ended";
  record_.put(web_.with("/spec/image", "new"));
  EXPECT_EQ(earlier(objects).before_unfinished, std::nullopt);
  EXPECT_THAT(note(objects),
              ::testing::HasSubstr("=7, which loses the later writes of deployment/web in shop."));
  record_.remove(secret_);
  record_.put(secret_.uid("2"));
  EXPECT_EQ(note({shop_, web_, set_, pod_, secret_}), "");
}

TEST_F(HistoryTest, NotesAnEarlierDeletionOfTheNamespaceOrOfADefinition) {
  const Stored database("Database", "example.com/databases/shop/db");
  for (const Stored& container : {definition("databases"), shop_}) {
    record_ = {};
    for (const Stored& each : {shop_, definition("databases"), database}) record_.put(each);
    record_.put(container.terminating());
    record_.remove(database);
    record_.remove(container);
    record_.put(container.uid("2"));
    EXPECT_THAT(note({shop_, definition("databases")}),
                ::testing::EndsWith(history::describe_key(container.key(), kRoot) +
                                    ". For that, pass --to-revision=4"));
  }
}

TEST_F(HistoryTest, ARestoreOfATerminatingObjectBeginsNoNewDeletion) {
  fill();
  for (int round = 0; round < 2; ++round) {
    record_.put(shop_.terminating());
    record_.remove(shop_);
    record_.take_full_backup();
  }
  EXPECT_EQ(*moment({"namespace", "shop", "shop"}), 6);
}

TEST_F(HistoryTest, NamesOnlyTheManagerWhoseEntryIsNew) {
  const auto entry = [](const char* manager, int second) {
    return nlohmann::json{{"manager", manager},
                          {"time", absl::StrCat("1970-01-01T00:00:0", second, "Z")}};
  };
  const Stored created = web_.with("/metadata/managedFields/0", entry("helm", 2));
  const Stored edited = created.with("/metadata/managedFields/1", entry("kubectl-edit", 2));
  record_.put(created);
  record_.put(edited.with("/spec/replicas", 1));
  // As after `kubectl scale`, which takes a field from its manager and adds no entry.
  record_.put(edited.with("/spec/replicas", 2).with("/metadata/managedFields/0/fieldsV1", "less"));
  EXPECT_THAT(rows(), ::testing::ElementsAre("2 created deployment/web in shop by helm",
                                             "3 changed deployment/web in shop by kubectl-edit",
                                             "4 changed deployment/web in shop"));
}

TEST_F(HistoryTest, GroupsANamespaceUnderTheStartOfItsDeletion) {
  fill();
  record_.put(shop_.terminating());
  record_.remove(secret_);
  record_.put(name_space("other"));
  record_.put(pod_.terminating());
  record_.take_full_backup();
  for (const Stored& each : {web_, set_, pod_, shop_}) record_.remove(each);
  EXPECT_THAT(rows(),
              ::testing::ElementsAre("7 deleted namespace/shop +4", "9 created namespace/other"));
  EXPECT_THAT(rows({.selection = {.root = "", .types = {"deploy"}}}),
              ::testing::ElementsAre("11 deleted namespace/shop continued +1"));
  EXPECT_EQ(moment({"ns", "shop", "shop"}).value_or(0), 6);
  EXPECT_EQ(moment({"deploy", "web", "shop"}).value_or(0), 6);
  record_.prune_oldest();
  EXPECT_TRUE(absl::IsFailedPrecondition(moment({"ns", "shop", "shop"}).status()));
}

TEST_F(HistoryTest, GroupsDependentsUnderAnOwnerThatWentFirst) {
  fill();
  for (const Stored& each : {web_, secret_, set_, pod_}) record_.remove(each);
  EXPECT_THAT(rows(), ::testing::ElementsAre("7 deleted deployment/web in shop +2",
                                             "8 deleted secret/db in shop"));
  EXPECT_EQ(moment({"pod", "web-1-a", "shop"}).value_or(0), 6);
  EXPECT_TRUE(absl::IsNotFound(moment({"pod", "web-1-a", "other"}).status()));
}

TEST_F(HistoryTest, AnOwnerThatIsBackEndsItsCascade) {
  fill();
  for (const Stored& each : {web_, set_}) record_.remove(each);
  for (const Stored& each : {web_, set_}) record_.put(each);
  record_.remove(set_);
  record_.take_full_backup();
  EXPECT_EQ(rows().back(), "11 deleted replicaset/web-1 in shop");
  EXPECT_EQ(moment({"rs", "web-1", "shop"}).value_or(0), 10);
}

TEST_F(HistoryTest, TellsAnObjectThatIsBackFromANewOne) {
  fill();
  for (const Stored& each : {web_, secret_}) record_.remove(each);
  record_.put(web_);
  record_.put(secret_.uid("2").with("/metadata/creationTimestamp", "1970-01-01T00:00:09Z"));
  record_.put(name_space("old").with("/metadata/creationTimestamp", "1969-12-31T00:00:00Z"));
  EXPECT_THAT(
      rows({.selection = {}, .since = record_.time_of(9)}),
      ::testing::ElementsAre("9 created deployment/web in shop again",
                             "10 created secret/db in shop", "11 created namespace/old again"));
  const history::Row row{.kind = history::ChangeKind::kCreated,
                         .key = web_.key(),
                         .revision_before = 8,
                         .is_back = true};
  EXPECT_EQ(history::undo_command(row, {kRoot, ""}), "");
}

TEST_F(HistoryTest, ACascadeGoesOnAfterItsRowWasPassedOn) {
  fill();
  record_.put(shop_.terminating());
  for (int i = 0; i < 5'001; ++i) record_.put(Stored("Node", "minions/a").with("/spec/n", i));
  record_.remove(secret_);
  const std::vector<std::string> all = rows();
  EXPECT_EQ(all.front(), "7 deleted namespace/shop");
  EXPECT_EQ(all.back(), "5009 deleted namespace/shop continued +1");
}

TEST(UndoCommandTest, FitsTheChangeAndTheKey) {
  const auto command = [](history::ChangeKind kind, const std::string& key) {
    return history::undo_command({.kind = kind, .key = key, .revision_before = 7},
                                 {kRoot, " --flag"});
  };
  using enum history::ChangeKind;
  EXPECT_EQ(command(kChanged, "/registry/ingress/shop/a"),
            "keelson undo ingress/a -n shop --to-revision=7 --flag");
  EXPECT_EQ(command(kDeleted, "/tenant/namespaces/shop"),
            "keelson undo namespace/shop --to-revision=7 --flag --etcd-prefix=/tenant/");
  EXPECT_EQ(command(kCreated, "/registry/clusterroles/$(a)"), "kubectl delete 'clusterrole/$(a)'");
  EXPECT_EQ(command(kDeleted, "a b"), "keelson restore --only-key='a b' --to-revision=7 --flag");
  EXPECT_EQ(command(kDeleted, "a\nb"), "");
}

}  // namespace
}  // namespace keelson::undo
