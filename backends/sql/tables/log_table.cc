#include "backends/sql/tables/log_table.h"

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/sql/tables/transaction_chain.h"

namespace keelson::sql {

namespace {

absl::Status raise_applied_counter(Session& session, const BatchId& id) {
  bool exists = false;
  KEELSON_RETURN_IF_ERROR(session.execute("SELECT 1 FROM {s}applied_batches WHERE instance = $1",
                                          {id.instance}, [&](const Row&) { exists = true; }));
  return session.execute(
      exists ? "UPDATE {s}applied_batches SET counter = $2 WHERE instance = $1 AND counter < $2"
             : "INSERT INTO {s}applied_batches (instance, counter) VALUES ($1, $2)",
      {id.instance, id.counter});
}

}  // namespace

absl::StatusOr<Head> read_head(Session& session, const Position& reached) {
  // Ordering by seq finds the row at once among old versions of it that are not vacuumed yet.
  constexpr std::string_view kHead =
      "SELECT h.seq, h.next_index, h.hash, l.hash, {process}, {read_only} FROM {s}log_head h "
      "LEFT JOIN {s}log l ON l.seq = $1 WHERE {writable} ORDER BY h.seq DESC LIMIT 1";
  Head head;
  KEELSON_RETURN_IF_ERROR(session.query_primary(kHead, {reached.seq}, [&](const Row& row) {
    head.at = {row.integer(0), static_cast<uint64_t>(row.integer(1)), std::string(row.bytes(2))};
    head.process = row.integer(4);
    head.read_only = row.integer(5) != 0;
    const int hash_column = head.at.seq == reached.seq ? 2 : 3;
    head.hash_compared = !row.null(hash_column);
    head.same_history = head.at.seq >= reached.seq && head.at.next_index >= reached.next_index &&
                        (!head.hash_compared || row.bytes(hash_column) == reached.hash);
  }));
  return head;
}

absl::Status lock_head(Session& session) {
  KEELSON_CHECK(session.in_transaction(), "the lock belongs to a transaction");
  return session.execute("UPDATE {s}log_head SET seq = seq");
}

absl::StatusOr<std::vector<LogRow>> read_batches(Session& session, int64_t seq) {
  static const std::string statement =
      "SELECT seq, instance, counter, first_index, entries, hash, commands FROM {s}log "
      "WHERE seq > $1 ORDER BY seq LIMIT " +
      std::to_string(kBatchesPerRead);
  std::vector<LogRow> rows;
  KEELSON_RETURN_IF_ERROR(session.execute(statement, {seq}, [&](const Row& row) {
    LogRow& out = rows.emplace_back();
    out.id = {row.integer(1), row.integer(2)};
    out.first_index = static_cast<uint64_t>(row.integer(3));
    out.entries = row.integer(4);
    out.after = {row.integer(0), out.first_index + static_cast<uint64_t>(out.entries),
                 std::string(row.bytes(5))};
    out.commands = row.bytes(6);
  }));
  return rows;
}

absl::StatusOr<std::optional<std::string>> read_hash(Session& session, int64_t seq) {
  std::optional<std::string> hash;
  KEELSON_RETURN_IF_ERROR(session.execute("SELECT hash FROM {s}log WHERE seq = $1", {seq},
                                          [&](const Row& row) { hash = row.bytes(0); }));
  return hash;
}

absl::StatusOr<std::optional<Position>> position_at_index(Session& session, uint64_t index) {
  constexpr std::string_view kStatement =
      "SELECT seq, first_index + entries, hash FROM {s}log "
      "WHERE first_index <= $1 AND first_index + entries <= $1 + 1 ORDER BY seq DESC LIMIT 1";
  std::optional<Position> position;
  KEELSON_RETURN_IF_ERROR(
      session.execute(kStatement, {static_cast<int64_t>(index)}, [&](const Row& row) {
        position = {row.integer(0), static_cast<uint64_t>(row.integer(1)),
                    std::string(row.bytes(2))};
      }));
  return position;
}

absl::StatusOr<bool> has_batch(Session& session, const BatchId& id) {
  constexpr std::string_view kStatement =
      "SELECT 1 FROM {s}log WHERE instance = $1 AND counter = $2 "
      "UNION ALL SELECT 1 FROM {s}applied_batches WHERE instance = $1 AND counter >= $2";
  KEELSON_ASSIGN_OR_RETURN(const int64_t found,
                           session.query_integer(kStatement, {id.instance, id.counter}));
  return found != 0;
}

absl::Status record_applied_batches(Session& session, int64_t from, int64_t to) {
  KEELSON_CHECK(session.in_transaction(), "it is part of a checkpoint");
  std::vector<BatchId> newest;
  KEELSON_RETURN_IF_ERROR(session.execute(
      "SELECT instance, max(counter) FROM {s}log WHERE seq > $1 AND seq <= $2 GROUP BY instance",
      {from, to}, [&](const Row& row) {
        newest.push_back({row.integer(0), row.integer(1)});
      }));
  for (const BatchId& id : newest) KEELSON_RETURN_IF_ERROR(raise_applied_counter(session, id));
  return absl::OkStatus();
}

absl::StatusOr<int64_t> first_batch_within(Session& session, int64_t bytes, int64_t after) {
  return session.query_integer(
      "SELECT min(seq) FROM (SELECT seq, sum(length(commands)) OVER (ORDER BY seq DESC) AS held "
      "FROM {s}log WHERE seq > $2) sums WHERE held <= $1",
      {bytes, after});
}

absl::Status truncate_log(Session& session, int64_t seq, int64_t max_bytes) {
  KEELSON_CHECK(!session.in_transaction(), "each part is committed by itself");
  constexpr std::string_view kSizes =
      "SELECT seq, length(commands) FROM {s}log WHERE seq > $1 AND seq <= $2 ORDER BY seq "
      "LIMIT 20000";
  for (int64_t done = 0; done < seq;) {
    std::vector<int64_t> ends;  // of transactions; each batch is measured once
    int64_t bytes = 0;
    KEELSON_RETURN_IF_ERROR(session.execute(kSizes, {done, seq}, [&](const Row& row) {
      if (ends.empty() || bytes >= max_bytes) {
        ends.emplace_back();
        bytes = 0;
      }
      ends.back() = row.integer(0);
      bytes += kRowOverhead + row.integer(1);
    }));
    if (ends.empty()) break;
    for (const int64_t last : ends) {
      KEELSON_RETURN_IF_ERROR(
          session.execute("DELETE FROM {s}log WHERE seq > $1 AND seq <= $2", {done, last}));
      done = last;
    }
  }
  return session.execute(
      "DELETE FROM {s}applied_batches WHERE instance NOT IN (SELECT id FROM {s}instances)");
}

}  // namespace keelson::sql
