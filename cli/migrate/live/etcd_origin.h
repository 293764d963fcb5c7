// A running etcd or Keelson as the origin, by its API.
#pragma once

#include <memory>

#include "api/base/threads.h"
#include "cli/migrate/live/origin.h"
#include "cli/migrate/live/tail.h"

namespace keelson::migrate::live {

class EtcdOrigin final : public Origin {
 public:
  EtcdOrigin(model::Dial dial, base::Threads& threads)
      : dial_(std::move(dial)), threads_(threads), client_(dial_) {}

  absl::Status revision(Revision& out) override { return client_.revision(out); }
  absl::Status auth_status(AuthStatus& out) override { return client_.auth_status(out); }
  void follow(Revision first) override;
  Next next(base::Duration at_most, Transaction& out) override { return tail_->next(at_most, out); }
  std::string reason() const override { return tail_->reason(); }
  absl::Status leases(std::optional<std::vector<LeaseId>>& out, Revision& at) override;
  absl::Status lease_ttl(LeaseId id, int64_t& out) override;
  // By HashKV.
  absl::Status compare(EtcdClient& to, Revision at, Comparison& out) override;
  // The API does not tell how far the origin is compacted; which revisions can be read does.
  absl::Status carry_compaction(EtcdClient& to, Revision replayed) override;

 private:
  const model::Dial dial_;
  base::Threads& threads_;
  EtcdClient client_;
  std::unique_ptr<Tail> tail_;
};

}  // namespace keelson::migrate::live
