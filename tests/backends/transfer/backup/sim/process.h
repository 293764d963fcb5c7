// One run of a member: the real archiver, on a model of the store. Its loop follows Service.
#pragma once

#include <memory>
#include <thread>

#include "backends/transfer/backup/server/archiver.h"
#include "tests/backends/transfer/backup/sim/world.h"
#include "tests/shim/rpc/stub_store.h"

namespace keelson::backup::sim {

class Process final : rpc::StubStore,
                      model::Cluster,
                      backends::StateReader,
                      base::Clock,
                      base::Logger {
 public:
  Process(World& world, Database& database, Host& host);

  // Applies the committed changes, unless the host is cut off or paused.
  void tick();
  // The database has lost its last changes.
  void go_back();
  void request_backup() { requested_ = true; }
  void stop() { stopping_ = true; }
  void kill() { stopping_ = killed_ = true; }

  bool serving() const { return !stopping_; }
  bool ended() const { return ended_; }
  const Archiver& archiver() const { return archiver_; }

 private:
  Options options();
  void run();
  absl::Status step(Demand demand);
  void take_full_backup(const Tip& tip);
  absl::Status travel();
  void apply();
  bool connected() const;
  model::Event event_at(Revision revision) const;

  model::StoreStatus status() override;
  Revision published_revision() override { return static_cast<Revision>(applied_.size()); }
  Revision compacted_revision() override { return compacted_; }
  model::HistoryChunk history(const model::HistoryRequest& request) override;
  void read_barrier(base::Done<model::Error> done) override;
  absl::Status read_state(Visitor visit) override;

  ClusterId cluster_id() const override { return ClusterId(1); }
  MemberId local_id() const override { return host_.id; }
  std::vector<model::Member> members() override;
  std::string cluster_version() override { return ""; }
  bool is_learner() const override { return false; }
  void change_members(model::MembershipChange, base::Done<model::MembersReply>) override {}
  void move_leadership(MemberId, base::Done<model::Error>) override {}

  base::MonotonicTime now() const override { return {world_.now()}; }
  base::WallTime wall() const override;
  bool enabled(base::LogLevel) const override { return !killed_; }
  void write(base::LogLevel, std::string_view, std::string_view message,
             std::initializer_list<base::LogField> fields) override;

  World& world_;
  Database& database_;
  Host& host_;
  History applied_;
  Revision compacted_;
  bool requested_ = false, stopping_ = false, killed_ = false, ended_ = false;
  Destination destination_;
  base::Registry metrics_;
  base::Counter counter_;
  crypt::KeyManager keys_;
  const Context context_;
  ChangeBuffer buffer_;
  Archiver archiver_;
  std::jthread thread_;
};

}  // namespace keelson::backup::sim
