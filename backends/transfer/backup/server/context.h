// What the parts of a server's backup service share.
#pragma once

#include <functional>
#include <string>

#include "api/base/runtime.h"
#include "api/model/cluster.h"
#include "api/model/store.h"
#include "backends/contract/state_reader.h"
#include "backends/storage/crypt/keys/key_manager.h"
#include "backends/transfer/backup/election/writer_election.h"
#include "backends/transfer/backup/server/member_state.h"
#include "backends/transfer/backup/server/missing_writes.h"
#include "backends/transfer/backup/server/retention.h"
#include "backends/transfer/backup/server/schedule.h"
#include "backends/transfer/objects/object_store.h"

namespace keelson::backup {

struct Options {
  std::string url;  // for messages
  std::string member_name;
  bool has_leader = true;  // false on the SQL backends, where every instance calls itself leader
  bool shared = false;     // several instances may run on one database
  bool started_empty = false;  // this member had no data, so it is not a copy
  // Tells this store from its copies, in hex digits: equal after a restart, and for all instances
  // on one database. Called on the archiver's thread until it succeeds; may block.
  std::function<absl::StatusOr<std::string>()> location;
  // The part of the location that stays when the data is replaced, in hex digits. "" for a store
  // that is not meant to survive a restart, which never warns about missing writes.
  std::string place;
  // The following two are needed with a place. They are called once the store has recovered.
  std::function<StoreOrigin()> origin;
  std::function<std::string(const std::string& timeline)> restore_command;  // for a shell
  MemberState* state = nullptr;  // must outlive the service; an Archiver can do without
  Schedule schedule;
  Retention retention;
  base::Duration archive_interval = std::chrono::seconds(5);
  size_t buffer_bytes = size_t{64} << 20;  // for changes that are not archived yet
  InjectedBug bug = InjectedBug::kNone;
};

// All must outlive the service.
struct Dependencies {
  objects::ObjectStore& objects;
  model::Store& store;
  model::Cluster& cluster;
  backends::StateReader& state;
  crypt::KeyManager& key_manager;
  base::Runtime runtime;
};

struct Counters {
  base::Counter& uploaded_bytes;
  base::Counter& gaps;
  base::Counter& archive_failures;
  base::Counter& full_failures;
  base::Counter& retention_failures;
};

struct Context : Dependencies {
  const Options options;
  const Counters counters;
};

}  // namespace keelson::backup
