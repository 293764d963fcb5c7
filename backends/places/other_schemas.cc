#include "backends/places/other_schemas.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace keelson::places {

absl::Status check_other_schemas(sql::Session& session, const std::string& schema) {
  if (!session.has_foreign_table("kine").value_or(false)) return absl::OkStatus();
  std::vector<std::string> others;
  (void)session.execute(
      "SELECT CAST(schemaname AS TEXT) FROM pg_tables WHERE tablename = 'log_head' ORDER BY 1", {},
      [&](const sql::Row& row) { others.emplace_back(row.text(0)); });
  // A migration may have finished since the caller looked.
  if (others.empty() || std::ranges::count(others, schema) != 0) return absl::OkStatus();
  const bool single = others.size() == 1;
  return absl::FailedPreconditionError(absl::StrCat(
      "the database contains kine's table, and no store in the schema ", schema,
      ", which is chosen by --backend-schema, or else by the URL's search_path",
      "; there is a store in ", absl::StrJoin(others, " and in "),
      ". If this cluster was migrated there, pass --backend-schema=", single ? others[0] : "NAME",
      single && others[0] == "keelson"
          ? ", or move search_path into the URL's options, where only kine follows it"
          : "",
      ". Otherwise run `keelson migrate` with --backend-schema=", schema));
}

}  // namespace keelson::places
