// Live events whose previous version is evicted.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/shim/watch/fixture.h"

namespace keelson::watch {
namespace {

class PreviousValues : public HubTest {
 protected:
  Client watch_key(bool prev_kv) {
    Client client = open();
    WatchSpec spec;
    spec.key = "a";
    spec.view.prev_kv = prev_kv;
    create(client, spec);
    client.take();
    return client;
  }
  void update_evicted(const std::string& value) {
    told = store.put("a", value);
    model::Event event = store.entry(told).events.front();
    event.previous = model::RecordRef::adopt(event.previous->evicted_copy());
    const model::RevisionEvents revision{told, {&event, 1}};
    hub->on_events({&revision, 1}, told);
    settle();
  }
};

TEST_F(PreviousValues, AreLoadedOnceAndOnlyIfWanted) {
  put("a", "1");
  Client plain = watch_key(false);
  update_evicted("2");
  EXPECT_EQ(store.loads, 0u);
  Client first = watch_key(true), second = watch_key(true);
  update_evicted("3");
  EXPECT_EQ(store.loads, 1u);
  EXPECT_EQ(first.take(), Lines{"0 rev=4 | put a=3 @4 prev=2"});
  EXPECT_EQ(second.take(), Lines{"0 rev=4 | put a=3 @4 prev=2"});
  EXPECT_EQ(plain.take(), (Lines{"0 rev=3 | put a=2 @3", "0 rev=4 | put a=3 @4"}));
}

TEST_F(PreviousValues, ComeFromTheHistoryIfTheyCannotBeLoaded) {
  put("a", "1");
  Client client = watch_key(true);
  store.loads_values = false;
  update_evicted("2");
  put("a", "3");
  EXPECT_EQ(client.take(), (Lines{"0 rev=3 | put a=2 @3 prev=1", "0 rev=4 | put a=3 @4 prev=2"}));
}

TEST_F(PreviousValues, OnDiskDelayOnlyTheWatchersThatWantThem) {
  put("a", "1");
  Client slow = watch_key(true), other = watch_key(false);
  store.loads_values = false;
  store.history_is_cold = true;
  update_evicted("2");
  hub->progress(slow.id);
  put("a", "3");
  EXPECT_EQ(other.take(), (Lines{"0 rev=3 | put a=2 @3", "0 rev=4 | put a=3 @4"}));
  EXPECT_EQ(slow.take(), Lines{});
  store.finish_disk_reads();
  settle();
  const Lines first = slow.take();
  ASSERT_EQ(first.size(), 2u) << "the event, and progress although it is still behind";
  EXPECT_EQ(first[0], "0 rev=3 | put a=2 @3 prev=1");
  EXPECT_TRUE(first[1].starts_with("-1 rev=3")) << first[1];
  hub->cancel(slow.id, 0);
  settle();
  slow.take();
  store.finish_disk_reads();
  settle();
  EXPECT_EQ(slow.take(), Lines{}) << "a read may outlive its watcher";
}

TEST_F(PreviousValues, CancelTheWatchIfTheyAreCorrupt) {
  put("a", "1");
  Client client = watch_key(true);
  store.loads_values = false;
  store.history_error = model::Error::kValueUnreadable;
  update_evicted("2");
  const std::string reason(model::text_of(model::Error::kValueUnreadable));
  EXPECT_EQ(client.take(), Lines{"0 rev=3 canceled '" + reason + "'"});
}

}  // namespace
}  // namespace keelson::watch
