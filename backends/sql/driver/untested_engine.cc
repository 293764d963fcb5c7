#include "backends/sql/driver/untested_engine.h"

#include "absl/strings/str_cat.h"
#include "api/base/status.h"
#include "backends/sql/driver/errors.h"

namespace keelson::sql {

namespace {

struct KnownEngine {
  const char* marker;  // in its version text
  const char* name;
  const char* lacks;
};

constexpr KnownEngine kKnownEngines[] = {
    {"CockroachDB ", "CockroachDB",
     "LISTEN/NOTIFY, LOCK TABLE, and schema changes within a READ COMMITTED transaction"},
    {"-YB-", "YugabyteDB",
     "LISTEN/NOTIFY, LOCK TABLE, and schema changes within a transaction, at least by default"},
    {"-TiDB-", "TiDB", "SELECT ... INTO @variable and SKIP LOCKED"},
};

}  // namespace

absl::Status UntestedEngine::refusal() const {
  return error(kRejected, absl::StrCat(summary, ": ", advice));
}

absl::Status UntestedEngine::explain(const absl::Status& failure) const {
  if (failure.code() != kRejected) return failure;
  return error(kRejected, absl::StrCat(base::error_text(failure), "; ", summary));
}

std::optional<UntestedEngine> find_untested_engine(std::string_view version) {
  for (const KnownEngine& engine : kKnownEngines) {
    if (version.find(engine.marker) == std::string_view::npos) continue;
    return UntestedEngine{
        .summary = absl::StrCat("the database server is ", engine.name,
                                ", which is untested and lacks ", engine.lacks),
        .advice = "keep the store in PostgreSQL, MySQL or MariaDB, or use --backend=native"};
  }
  return std::nullopt;
}

}  // namespace keelson::sql
