#include "backends/migrate/kine/kine_place.h"

#include <array>
#include <utility>

#include "backends/postgres/postgres_database.h"
#include "backends/sqlite/held_file.h"
#include "backends/sqlite/sqlite_session.h"

namespace keelson::migrate {

using sql::Param;
using sql::Row;
using sql::SqlError;

namespace {

// kine's file, for one session at a time.
class KineFile final : public sql::Database {
 public:
  KineFile(std::string path, KineUse use, base::Digests& digests)
      : path_(std::move(path)), use_(use), digests_(digests) {}

  SqlError connect(bool, std::unique_ptr<sql::Session>& out) const override {
    // In exclusive mode the first look takes a lock that fails while anybody has the file open;
    // without it, SQLite's own WAL hides the others.
    constexpr std::string_view kPragmas[] = {"PRAGMA locking_mode = EXCLUSIVE",
                                             "PRAGMA synchronous = FULL", "BEGIN EXCLUSIVE",
                                             "COMMIT"};
    constexpr std::string_view kBeside[] = {"PRAGMA query_only = ON"};
    std::span<const std::string_view> setup = kPragmas;
    if (use_ == KineUse::kBeside) setup = kBeside;
    return sqlite::SqliteSession::open(path_, {writer_, digests_, *this},
                                       {setup, 500, use_ == KineUse::kMake}, out);
  }
  bool exclusive() const override { return true; }
  bool notifies() const override { return false; }
  std::string expand(std::string_view sql) const override { return std::string(sql); }

 private:
  const std::string path_;
  const KineUse use_;
  base::Digests& digests_;
  mutable std::mutex writer_;
};

// SQLite's words for its code BUSY, which has no failure of its own.
bool busy(const SqlError& error) {
  return error.text.ends_with("database is locked");
}

// A new file is nobody else's to read. One that has a second name is refused.
std::string make_file(const std::string& path, const Parts& parts) {
  std::unique_ptr<base::File> file;
  const base::IoError error = sqlite::open_or_make(path, parts.files, file);
  return error.ok() ? sqlite::refuse_names(path, *file) : error.text();
}

// What kine wrote last is in the log that SQLite keeps beside the name by which kine has the file.
// Where there is none and the file is in use all the same, this is another name.
std::string refuse_other_name(const std::string& path, const Parts& parts) {
  std::string place;
  const base::IoError error = parts.files.resolve(path, place);
  if (!error.ok()) return error.text();
  if (parts.files.exists(place + "-wal")) return "";
  const KineFile file(path, KineUse::kRead, parts.digests);
  std::unique_ptr<sql::Session> alone;
  if (!busy(file.connect(false, alone))) return "";
  return path + " is in use by another name, and SQLite's log, " + place +
         "-wal, is not here: give the name that kine has; into a container, mount the folder";
}

std::string open_file(const Endpoint& at, KineUse use, const Parts& parts, KinePlace& out) {
  if (use != KineUse::kMake && !parts.files.exists(at.place)) {
    return "there is no file " + at.place;
  }
  std::string wrong;
  if (use == KineUse::kMake) wrong = make_file(at.place, parts);
  if (use == KineUse::kBeside) wrong = refuse_other_name(at.place, parts);
  if (!wrong.empty()) return wrong;
  out.database = std::make_unique<KineFile>(at.place, use, parts.digests);
  SqlError error = out.database->connect(false, out.session);
  if (busy(error)) return at.place + " is in use by another process; stop kine first";
  return error.text;
}

// The table is where kine's statements find it: in the role's own schema.
std::string open_server(const Endpoint& at, KinePlace& out) {
  std::string schema = "public";
  for (int i = 0; i < 2; ++i) {
    postgres::PostgresOptions options;
    options.url = at.place;
    options.schema = schema;
    options.listen = false;
    // Transactions are idle while hashes are computed.
    options.idle_limit = "0";
    out.session.reset();
    out.database = std::make_unique<postgres::PostgresDatabase>(std::move(options));
    SqlError error = out.database->connect(false, out.session);
    if (error.ok()) {
      error = out.session->execute("SELECT coalesce(current_schema(), 'public')", {},
                                   [&](const Row& row) { schema = row.text(0); });
    }
    if (!error.ok()) return "cannot connect to " + shown(at) + ": " + error.text;
    if (schema == "public") break;
  }
  return "";
}

}  // namespace

std::string open_kine(const Endpoint& at, KineUse use, const Parts& parts, KinePlace& out) {
  return at.kind == Kind::kKineSqlite ? open_file(at, use, parts, out) : open_server(at, out);
}

// kine asks its table every second, so its connections show it as their last statement; so does the
// database's own worker that vacuums the table. Those of other roles show nothing, neither a
// statement nor a state; the database's workers have no role.
std::string kine_in_use(const Endpoint& at, sql::Session& session) {
  if (at.kind == Kind::kKineSqlite) return "";
  int64_t others = 0;
  std::string hidden;
  SqlError error = session.execute(
      "SELECT count(*) FILTER (WHERE backend_type = 'client backend' AND query ILIKE '%kine%'), "
      "coalesce(string_agg(DISTINCT CAST(usename AS TEXT), ', ') "
      "FILTER (WHERE backend_type IS NULL AND usesysid IS NOT NULL), '') "
      "FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()",
      {}, [&](const Row& row) {
        others = row.integer(0);
        hidden = row.text(1);
      });
  if (!error.ok()) return shown(at) + ": " + error.text;
  if (others != 0) return "stop kine on " + shown(at) + " first: it has connections there";
  if (hidden.empty()) return "";
  return "whether kine runs on " + shown(at) + " cannot be seen: there are connections of " +
         hidden +
         ", whose statements this role may not see. End them, or connect as kine's role or as one "
         "with pg_read_all_stats";
}

namespace {

// How many of the next `limit` rows may come as one answer, which the database's client holds
// whole: those of a few MiB together, or one.
SqlError few_bytes(sql::Session& session, int64_t last, int64_t& limit) {
  constexpr int64_t kMost = int64_t{4} << 20;
  int64_t rows = 0, bytes = 0;
  const std::array<Param, 2> portion = {last, limit};
  SqlError error = session.execute(
      "SELECT coalesce(length(value), 0) FROM kine WHERE id > $1 ORDER BY id LIMIT $2", portion,
      [&](const Row& row) {
        bytes += row.integer(0);
        if (rows == 0 || bytes <= kMost) ++rows;
      });
  limit = rows;
  return error;
}

}  // namespace

SqlError read_kine(sql::Session& session, int64_t last, int64_t limit, const KineVisitor& visit,
                   bool values) {
  if (values) {
    SqlError error = few_bytes(session, last, limit);
    if (!error.ok() || limit == 0) return error;
  }
  const std::string text = std::string(
                               "SELECT id, name, coalesce(created, 0), coalesce(deleted, 0), "
                               "coalesce(create_revision, 0), "
                               "coalesce(prev_revision, 0), coalesce(lease, 0), ") +
                           (values ? "value" : "NULL") +
                           " FROM kine WHERE id > $1 ORDER BY id LIMIT $2";
  const std::array<Param, 2> portion = {last, limit};
  return session.execute(text, portion, [&](const Row& row) {
    KineRow out;
    out.id = row.integer(0);
    out.name = row.text(1);
    out.created = row.integer(2) != 0;
    out.deleted = row.integer(3) != 0;
    out.create_revision = row.integer(4);
    out.prev_revision = row.integer(5);
    out.lease = row.integer(6);
    if (!row.null(7)) out.value = row.bytes(7);
    visit(out);
  });
}

KineWalk walk_table(sql::Session& session) {
  return [&session](bool values, const KineVisitor& visit) -> std::string {
    constexpr int64_t kPortion = 500;
    int64_t last = -1;
    for (bool more = true; more;) {
      const int64_t before = last;
      SqlError error = read_kine(
          session, before, kPortion,
          [&](const KineRow& row) {
            last = row.id;
            visit(row);
          },
          values);
      if (!error.ok()) return error.text;
      more = last > before;
    }
    return "";
  };
}

SqlError read_compaction(sql::Session& session, int64_t& out) {
  out = 0;
  return session.execute(
      "SELECT coalesce(max(prev_revision), 0) FROM kine WHERE name = 'compact_rev_key'", {},
      [&](const Row& row) { out = row.integer(0); });
}

KineWalk walk_settled(sql::Session& session) {
  return [&session](bool values, const KineVisitor& visit) -> std::string {
    int64_t compacted = 0, last = 0;
    bool settled = true;
    SqlError error = read_compaction(session, compacted);
    if (!error.ok()) return error.text;
    return walk_table(session)(values, [&](const KineRow& row) {
      settled = settled && (row.id == last + 1 || row.id - 1 <= compacted);
      last = row.id;
      if (settled) visit(row);
    });
  };
}

}  // namespace keelson::migrate
