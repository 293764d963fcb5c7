// A shared SQL store with instances whose threads the test plays, one call at a time. The key
// manager, the keyring table, the append, the checkpoint step and re-encryption are the product's.
#pragma once

#include <memory>
#include <set>
#include <string>

#include "api/base/check.h"
#include "api/base/wire.h"
#include "backends/sql/crypt/reencryption.h"
#include "backends/sql/tables/checkpoint_writer.h"
#include "backends/sql/tables/loader.h"
#include "backends/sql/tables/schema.h"
#include "tests/backends/key_model/model_database.h"
#include "tests/backends/state/engine/engine_support.h"
#include "tests/backends/storage/crypt/fake_kms.h"
#include "tests/support/encryption_files.h"
#include "tests/support/machine.h"
#include "tests/support/manual_clock.h"
#include "tests/support/sim_disk.h"
#include "tests/support/status.h"
#include "tests/support/temp_folder.h"

namespace keelson::tests {

struct ModelStore {
  ModelStore() {
    KEELSON_CHECK(
        disk.make_dir("/etc", 0700).ok() && sql::prepare_schema(*session, *machine.random).ok(),
        "the store is created");
  }

  // The first column of every row.
  std::string query(const std::string& statement) const {
    std::string out;
    const absl::Status error =
        session->execute(statement, {}, [&](const sql::Row& row) { out += row.bytes(0); });
    EXPECT_TRUE(error.ok() || faults.calls_until_crash == 0) << error.message();
    return out;
  }
  std::string raw_data() const {
    return query("SELECT value FROM kv UNION ALL SELECT commands FROM log");
  }
  std::string keyring() { return crypt::encode(sql::KeyringTable(database, 0).read().value()); }

  // Reads the store from scratch with the configuration `text` and healthy plugins. "" if every
  // acknowledged value is there.
  std::string restore(const std::string& text) {
    write_file(disk, "/etc/restore", text);
    base::Registry metrics;
    crypt::FakeKmsEndpoints healthy;
    crypt::KeyManager key_manager({.file = "/etc/restore"}, {disk, machine.digests, clock,
                                                             machine.logger, metrics, &healthy});
    sql::Encryption encryption(&key_manager, database, 0);
    std::string error = error_message(key_manager.open_read_only(encryption.keyring_table())), all;
    if (!error.empty()) return error;
    const auto rows = sql::Loader::open(*session, key_manager.keys()).value();
    rows->rows(backends::Bucket::kKey, [&](std::string_view, std::string_view row) {
      all += row;
      return true;
    });
    error = error_message(rows->failure());
    (void)session->execute("SELECT instance, counter, commands FROM log", {},
                           [&](const sql::Row& row) {
                             sql::LogRow batch;
                             batch.id = {row.integer(0), row.integer(1)};
                             batch.commands = row.bytes(2);
                             std::string_view commands;
                             if (error.empty())
                               error = error_message(encryption.open(batch, commands));
                             all += commands;
                           });
    for (const std::string& value : acknowledged) {
      if (error.empty() && all.find(value) == std::string::npos) error = value + " is missing";
    }
    return error;
  }

  Machine machine;
  ManualClock clock;
  SimDisk disk{1};  // has the configuration files
  crypt::FakeKmsEndpoints kms;
  DatabaseFaults faults;
  ModelDatabase database{machine.open(TempFolders::make("keys") + "/k.sqlite"), faults};
  std::unique_ptr<sql::Session> session = database.connect({}).value();
  engine::Driver state;  // all instances have applied the whole log
  sql::Position head;
  std::set<std::string> acknowledged;  // "<secrets 7>"
  int64_t last_id = 0;
};

// Destroying it is a kill: its row stays in `instances`.
class ModelInstance {
 public:
  ModelInstance(ModelStore& store, const std::string& file)
      : store_(store),
        id_(++store.last_id),
        key_manager_(
            {.file = file, .kms_retry_interval = base::Duration(1)},
            {store.disk, store.machine.digests, store.clock, logger_, metrics_, &store.kms}),
        encryption_(&key_manager_, store.database, id_),
        reencryption_(encryption_, logger_) {}

  std::string start() {
    const std::string id = std::to_string(id_);
    store_.query("INSERT INTO instances VALUES (" + id + ", 'i" + id + "', '', '', 0, '" +
                 encryption_.keyring_table().encoded_key_status() + "', 0, 1000000, " + id + ")");
    key_manager_.stop();  // so that it fails where it would wait for a plugin
    std::string error = error_message(encryption_.start());
    (void)encryption_.adopt();
    return error;
  }

  void set_live(bool live) {
    store_.query(std::string("UPDATE instances SET heartbeat = ") + (live ? "1000000" : "0") +
                 " WHERE id = " + std::to_string(id_));
  }

  // Returns whether the file was accepted.
  bool reload() {
    set_live(true);
    key_manager_.refresh_soon();
    key_manager_.poll();
    (void)encryption_.adopt();
    return metrics_.text().find("keelson_encryption_config_refused 0") != std::string::npos;
  }

  // Returns whether the write was acknowledged.
  bool put(const std::string& resource) {
    const std::string number = std::to_string(++store_.last_id);
    const std::string key = "/registry/" + resource + "/" + number;
    const std::string value = "<" + resource + " " + number + ">";
    std::string request, command, commands, ciphertext;
    base::wire::append_bytes(request, 1, key);
    base::wire::append_bytes(request, 2, value);
    base::wire::append_message(command, 4, request);
    sql::append_command(command, commands);
    const absl::StatusOr<sql::Position> head =
        encryption_.append(*store_.session, {{id_, store_.last_id}, 1, commands}, ciphertext);
    if (!head.ok()) return false;
    store_.head = *head;
    store_.state.put(key, value);
    store_.acknowledged.insert(value);
    return true;
  }

  void checkpoint() {
    const auto source = store_.state.engine.checkpoint();
    (void)sql::CheckpointWriter({}).save(*store_.session,
                                         {*source, store_.head, *encryption_.writing()});
    store_.query("DELETE FROM log WHERE seq <= (SELECT applied_seq FROM checkpoint)");
  }

  // Unlike a server it never waits for other instances, so safety rests on the fence alone.
  void reencrypt(uint64_t rounds = 12) {
    for (; rounds > 0; --rounds) {
      (void)encryption_.adopt();
      store_.clock.advance(std::chrono::seconds(1));
      if (reencryption_.needs_checkpoint(store_.clock.now())) checkpoint();
      (void)reencryption_.advance(*store_.session, store_.clock.now());
      store_.session->rollback();
    }
  }

  crypt::KeyManager& key_manager() { return key_manager_; }
  sql::Reencryption& reencryption() { return reencryption_; }

 private:
  ModelStore& store_;
  const int64_t id_;
  QuietLogger logger_;
  base::Registry metrics_;
  crypt::KeyManager key_manager_;
  sql::Encryption encryption_;
  sql::Reencryption reencryption_;
};

}  // namespace keelson::tests
