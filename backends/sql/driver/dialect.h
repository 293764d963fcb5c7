// How one engine spells what standard SQL leaves open. Shared statements are templates: they have
// the parameters $1, $2, ..., and {name} for the text field of that name below.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::sql {

// Constant once it is built.
struct Dialect {
  std::string prefix;  // {s}: precedes the name of every table

  // Column types. `name` and `row_key` are text and bytes that are part of a primary key.
  std::string bigint = "BIGINT";
  std::string bytes;
  std::string text = "TEXT";
  std::string name = "TEXT";
  std::string row_key;
  std::string key = "key";         // the column of that name
  std::string table_options = "";  // follows CREATE TABLE (...)

  // Expressions.
  std::string now;                  // the server's clock, in milliseconds since 1970
  std::string writable;             // whether the server is a primary
  std::string process;              // a cheap, non-zero integer; see ServerIdentity::process
  std::string read_only = "FALSE";  // whether a setting makes this session reject writes
  std::string after = "(main, sub) > ($1, $2)";  // must be able to use the primary key
  std::string values = "VALUES ";                // precedes the rows in (a, b) IN (...)
  // Where the primary key of kv holds the values too: a query that returns a row if kv has the
  // index `revisions` on (main, sub).
  std::string find_revision_index = "";

  // Run as they are, before and after the tables are created. Without `transactional_ddl` they may
  // be repeated.
  std::vector<std::string> before_schema = {};
  std::vector<std::string> after_schema = {};
  std::vector<std::string> after_drop = {};  // removes the tables that those have added
  // If false, a schema change commits the open transaction.
  bool transactional_ddl = true;
  bool live_view = true;  // whether a store has the view kv_live, which only people read
  // Optional changes to new and existing tables. At each start, `statement` is tried if the query
  // `needed` returns a row.
  struct Adjustment {
    std::string needed, statement;
  };
  std::vector<Adjustment> adjustments = {};

  // Of a row of etcd_rows, in bytes. Larger rows are split (bucket_rows.h).
  size_t max_row_key = size_t{1} << 29;
  size_t max_row_value = size_t{1} << 29;

  std::string expand(std::string_view statement) const;
};

}  // namespace keelson::sql
