// An empty store without users, for tests of a service that override the methods which it calls.
#pragma once

#include <memory>
#include <vector>

#include "api/base/check.h"
#include "api/model/store.h"

namespace keelson::rpc {

class StubStore : public model::Store {
 public:
  using ReplyDone = base::Done<model::Reply>;

  model::StoreStatus status() override {
    model::StoreStatus out;
    out.term = term();
    out.leader = MemberId(1);
    return out;
  }
  Term term() override { return Term(3); }
  Revision published_revision() override { return 1; }
  Revision compacted_revision() override { return -1; }
  bool auth_required() const override { return false; }
  uint64_t auth_revision() const override { return 1; }
  std::shared_ptr<const model::AuthRules> auth_rules() override { return nullptr; }
  model::Error check_lease(const model::Caller&, model::Access, LeaseId) override { return {}; }
  Wait range_now(const model::RangeRequest&, model::Reply&) override { return Wait::kBarrier; }
  int64_t count_keys(model::KeyRange) override { return 0; }
  std::vector<LeaseId> leases() override { return {}; }
  model::HistoryChunk history(const model::HistoryRequest&) override { return {}; }
  model::HistoryChunk history_now(const model::HistoryRequest&) override { return {}; }
  model::RecordRef load_value(const model::Record&) override { return {}; }
  model::DeletedKey first_deleted(model::KeyRange) override { return {}; }

  void range(const model::RangeRequest&, ReplyDone) override { unexpected(); }
  void range_from_disk(const model::RangeRequest&, ReplyDone) override { unexpected(); }
  void range_stream(const model::RangeRequest&, base::Done<CursorReply>) override { unexpected(); }
  void history_from_disk(const model::HistoryRequest&, base::Done<model::HistoryChunk>) override {
    unexpected();
  }
  void read_barrier(base::Done<model::Error>) override { unexpected(); }
  void propose(model::Command, ReplyDone) override { unexpected(); }
  void lease_keep_alive(LeaseId, base::Done<model::LeaseReply>) override { unexpected(); }
  void lease_time_to_live(LeaseId, bool, base::Done<model::LeaseReply>) override { unexpected(); }
  void hash(base::Done<model::HashReply>) override { unexpected(); }
  void hash_kv(Revision, base::Done<model::HashReply>) override { unexpected(); }
  void defragment(base::Done<model::Error>) override { unexpected(); }
  void snapshot(std::shared_ptr<model::SnapshotReceiver>) override { unexpected(); }

 private:
  static void unexpected() { KEELSON_CHECK(false, "the test expects no such call"); }
};

}  // namespace keelson::rpc
