// The seam between the SQL log and the two databases: one connection, and how to get another.
//
// Statements are written once for both dialects: parameters are $1, $2, ..., `{s}` stands for the
// schema's prefix, `{now}` for the database's clock in milliseconds and `{writable}` for whether
// the server may be written to; see statements.h. What the dialects cannot share (the append, bulk
// rows, locks between processes) is a method here.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "api/base/clock.h"

namespace keelson::sql {

struct Bytes {
  std::string_view view;
};
struct Text {
  std::string_view view;
};
// A value for the database; views are read during the call only.
using Param = std::variant<std::monostate, int64_t, Bytes, Text>;

enum class Failure : uint8_t {
  kNone,
  kLost,      // the connection is gone; a commit under way may have happened or not
  kConflict,  // another transaction was there first (unique key, serialization); nothing happened
  kNoWrites,  // the database takes none for now (a full disk, or one that is read-only, as services
              // make it before the disk is full) and reads go on; nothing happened
  kRefused,   // anything else the database says (rights, a missing table); nothing happened
  kStaleKeyring,  // the writer's keyring is outdated (keyring_fence.h); nothing happened
};

struct [[nodiscard]] SqlError {
  Failure failure = Failure::kNone;
  std::string text;  // the database's words
  bool ok() const { return failure == Failure::kNone; }
  // `text` under the matching code. Only kLost becomes kUnavailable.
  absl::Status status() const;
};

// One row of an answer. Views are valid during the call that hands it out.
class Row {
 public:
  virtual ~Row() = default;
  virtual int64_t integer(int column) const = 0;
  virtual std::string_view bytes(int column) const = 0;
  virtual std::string_view text(int column) const = 0;
  virtual bool null(int column) const = 0;
};
using RowFn = absl::FunctionRef<void(const Row&)>;

// Where the log is: behind the batch `seq`, whose chain hash is `hash`. A new log is at seq 0.
struct Position {
  int64_t seq = 0;
  uint64_t next_index = 1;  // index of the next entry
  std::string hash = std::string(32, '\0');
  friend bool operator==(const Position&, const Position&) = default;
};

// The name of a batch: the process that appends and its count. Never used twice.
struct BatchId {
  int64_t instance = 0;
  int64_t counter = 0;
  friend bool operator==(const BatchId&, const BatchId&) = default;
};

enum class Isolation : uint8_t { kDefault, kSnapshot /* reads one state, writes nothing */ };

// One connection. One thread at a time. After kLost it is only destroyed. A new method
// must also be forwarded in timed_database.cc.
class Session {
 public:
  virtual ~Session() = default;

  // Replaces the connection if it has reached its maximum lifetime. True if it did: notifications
  // may have been lost, and the server may be another. REQUIRES: no open transaction.
  virtual bool renew_if_expired() { return false; }

  // One statement; in the open transaction, or in one of its own.
  virtual SqlError execute(std::string_view sql, std::span<const Param> params, RowFn row) = 0;
  SqlError execute(std::string_view sql, std::span<const Param> params = {}) {
    return execute(sql, params, [](const Row&) {});
  }
  // For a statement that has rows WHERE {writable}, and only there. Behind a pooler any statement
  // may reach a server that has become a standby: what it tells is true, but old. No row is kLost.
  SqlError ask_writable(std::string_view sql, std::span<const Param> params, RowFn row) {
    bool told = false;
    SqlError error = execute(sql, params, [&](const Row& each) {
      told = true;
      row(each);
    });
    if (!error.ok() || told) return error;
    return {Failure::kLost,
            "the database server is in recovery, or the database is incomplete because a dump is "
            "being restored"};
  }
  virtual SqlError begin(Isolation isolation = Isolation::kDefault) = 0;
  virtual SqlError commit() = 0;
  // Ends the open transaction, if there is one, without effect. Never fails.
  virtual void rollback() = 0;

  // Appends a batch behind whatever is the last one: counts the head up, under its row lock, and
  // inserts the row, in one transaction or in the open one. `out` is the position behind the batch.
  // kConflict: a batch of that id is in the log, or was.
  struct Append {
    BatchId id;
    int64_t entries = 0;
    std::string_view commands;
    bool notify = false;  // wake the other processes
    int64_t reached = 0;  // a seq that the head has reached, as far as is known
    // If set, the same transaction checks it (keyring_fence.h), or fails with kStaleKeyring.
    std::optional<std::string_view> fence = std::nullopt;
  };
  virtual SqlError append(const Append& batch, Position& out) = 0;
  // Waits for running appends. Later ones wait for the end of the open transaction and see what it
  // wrote. Nothing to do where transactions write one at a time.
  virtual SqlError block_appends() { return {}; }
  // From now on this session overwrites the pages that it frees, if the database can.
  virtual SqlError erase_securely() { return {}; }

  // Inserts rows into `table` (which is not qualified); `next` fills the parameters of one row and
  // says false behind the last. REQUIRES: an open transaction.
  virtual SqlError insert_rows(std::string_view table, std::span<const std::string_view> columns,
                               absl::FunctionRef<bool(std::span<Param> row)> next) = 0;

  // The lock of checkpoint steps and migrations, held until the end of the open transaction. With
  // `wait` it is always taken; else `taken` is false when another process has it.
  virtual SqlError lock(bool wait, bool& taken) = 0;
  // Whether the schema has this table.
  virtual SqlError has_table(std::string_view table, bool& out) = 0;
  // Whether any schema of the database has it, as far as this role may know.
  virtual SqlError has_table_anywhere(std::string_view table, bool& out) {
    return has_table(table, out);
  }

  // Whether the table has its primary key, which a dump makes behind the table's rows.
  virtual SqlError has_keys(std::string_view, bool& out) {
    out = true;
    return {};
  }

  // Tells the processes that listen that this one takes part from now on.
  virtual SqlError announce(int64_t own) = 0;
  // What other instances than `own` notified of.
  struct Notified {
    bool appended = false;
    bool joined = false;  // one has announced itself
  };
  // Waits for a notification at most so long.
  virtual SqlError wait_notified(base::Duration at_most, int64_t own, Notified& out) = 0;

  // Bytes that the tables occupy, and of those in use.
  virtual SqlError size(int64_t& total, int64_t& in_use) = 0;
  // What is to be done after every cut of the log, where the database does not do it by itself.
  virtual SqlError tidy() = 0;
  // Gives the file system back a portion of the space that removed rows have left: of all of it, or
  // of what is more than the next writes will need. Writers wait for no more than a portion;
  // `more` says that another is left. A database that sees to this by itself does nothing.
  virtual SqlError give_back(bool all, bool& more) {
    (void)all;
    more = false;
    return {};
  }
  // Rids the database's files of what removed rows have left in them, a portion at a time; `more`
  // says that another is left, `left`, a sentence, what only the operator can do. A server of its
  // own does that by itself in time.
  virtual SqlError scrub(bool& more, std::string& left) {
    left.clear();
    more = false;
    return {};
  }
  // Empties the database's own write-ahead log, which holds old versions of pages. Never waits:
  // `blocked` says that a reader still needs it. A database server manages its log itself.
  virtual SqlError truncate_wal(bool& blocked) {
    blocked = false;
    return {};
  }
};

// Thread-safe.
class Database {
 public:
  virtual ~Database() = default;
  // A new connection, checked: a server that may not be written to, or that commits less durably
  // than it says, is refused. `listen` asks for notifications.
  virtual SqlError connect(bool listen, std::unique_ptr<Session>& out) const = 0;
  // Breaks every connection, so that whoever waits for an answer gets kLost. New ones may lead to
  // another server.
  virtual void interrupt() {}
  // The same, and makes no new ones.
  virtual void sever() {}
  // A database that only this process can write needs no barrier and no look at the head.
  virtual bool exclusive() const = 0;
  // Whether notifications arrive at all.
  virtual bool notifies() const = 0;
  // `sql` with `{s}`, `{now}`, `{writable}` and the types `{bigint}`, `{bytes}`, `{text}` in the
  // dialect's words.
  virtual std::string expand(std::string_view sql) const = 0;
  // Statements of its own before and behind those of a new schema: its name, storage of columns.
  virtual std::vector<std::string_view> before_schema() const { return {}; }
  virtual std::vector<std::string_view> after_schema() const { return {}; }
};

}  // namespace keelson::sql
