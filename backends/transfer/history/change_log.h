// Turns the changes of keys into the rows of `keelson history`. Pure.
//
// An object's deletion begins with the write that gives it a deletionTimestamp, or else with the
// removal of its key. It is part of a cascade if its namespace, its definition or an owner is being
// deleted, or the owner has just gone.
//
// It remembers some hundred bytes for each key that exists and that it reads, and its value if
// values are asked for. All else is bounded, so memory does not grow with the number of changes.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "backends/transfer/history/change_source.h"
#include "backends/transfer/history/entry.h"
#include "backends/transfer/history/row.h"
#include "backends/transfer/history/selection.h"

namespace keelson::history {

struct HistoryOptions {
  Selection selection;
  std::optional<absl::Time> since = std::nullopt, until = std::nullopt;  // both inclusive
  // A row for each change of a selected key: also Leases, Events, changes of status alone, and each
  // step of a cascade.
  bool every_change = false;
  bool with_values = false;
};

// Not thread-safe.
class ChangeLog {
 public:
  using RowSink = std::function<void(const Row&)>;
  // Rows reach `sink` in the order of their revisions. They are held back for a while, so that a
  // cascade is complete.
  ChangeLog(HistoryOptions options, const ValueReader& values, RowSink sink)
      : options_(std::move(options)), values_(values), sink_(std::move(sink)) {}

  // Whether it needs the changes of this key.
  bool reads(std::string_view key) const;
  // Forgets all keys, before a base or after a gap.
  void reset();
  void add_base(const Change& change);
  void add(const Change& change);
  // Passes on the rows that it still holds.
  void flush();

  // How many selected values could not be decrypted, so that their rows may be too many.
  size_t unreadable_values() const { return unreadable_values_; }

 private:
  struct Cascade {
    std::string key;
    Revision revision_before = 0;  // as in Row
    Row* row = nullptr;            // while it is held back
  };
  struct HeldRow {
    Row row;
    std::shared_ptr<Cascade> cascade;  // null unless it is the row of one
  };
  // The last version of a key.
  struct Version {
    std::string uid;                  // "" if the value is unreadable, or no object
    uint64_t content = 0;             // see kubernetes::Object
    std::vector<std::string> owners;  // the UIDs whose deletion deletes it
    std::vector<kubernetes::FieldManager> managers;
    std::optional<absl::Time> created;  // its creationTimestamp
    bool terminating = false;
    std::shared_ptr<Cascade> deletion;  // set if it is terminating
    std::optional<std::string> value;
  };

  Version read_version(std::string_view key, std::optional<std::string_view> value) const;
  void remember_base(std::string_view key, std::optional<std::string_view> value);
  void add_write(const Change& change);
  void add_removal(const Change& change);
  std::shared_ptr<Cascade> find_cascade(std::string_view key, const Version& version) const;
  std::shared_ptr<Cascade> begin_deletion(const Change& change, const Version& version);
  // For an object that is terminating when it is first seen, or was restored in that state.
  std::shared_ptr<Cascade> resume_deletion(std::string_view key, const Version& version);
  void remember_owner(std::string_view key, const Version& version,
                      const std::shared_ptr<Cascade>& cascade);
  Row& row_of(const std::shared_ptr<Cascade>& cascade, const Change& change);
  bool is_shown(const Change& change) const;
  void hold(Row row, std::shared_ptr<Cascade> cascade = nullptr);
  void release_oldest();

  const HistoryOptions options_;
  const ValueReader& values_;
  const RowSink sink_;
  absl::flat_hash_map<std::string, Version> versions_;
  // The objects whose deletion began last, by UID, and in that order.
  absl::flat_hash_map<std::string, std::shared_ptr<Cascade>> deleted_owners_;
  std::deque<std::string> deleted_order_;
  std::deque<HeldRow> held_;
  size_t held_bytes_ = 0;  // of values
  size_t unreadable_values_ = 0;
};

}  // namespace keelson::history
