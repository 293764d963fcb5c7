#include "backends/places/endpoint.h"

#include <array>
#include <utility>

#include "api/base/passwords.h"

namespace keelson::places {

namespace {

constexpr std::array<std::pair<std::string_view, Kind>, 9> kKinds = {
    {{"snapshot", Kind::kSnapshot},
     {"native", Kind::kNative},
     {"sqlite", Kind::kSqlite},
     {"postgres", Kind::kPostgres},
     {"kine-sqlite", Kind::kKineSqlite},
     {"kine-postgres", Kind::kKinePostgres},
     {"etcd", Kind::kEtcd},
     {"mysql", Kind::kMysql},
     {"kine-mysql", Kind::kKineMysql}}};

}  // namespace

std::string_view name_of(Kind kind) {
  return kKinds[static_cast<size_t>(kind)].first;
}

absl::Status parse(std::string_view text, Endpoint& out) {
  const size_t colon = text.find(':');
  const std::string_view name = text.substr(0, colon);
  for (const auto& [known, kind] : kKinds) {
    if (colon == std::string_view::npos || name != known) continue;
    out = {kind, std::string(text.substr(colon + 1))};
    if (out.place.starts_with("//") && kind != Kind::kEtcd) out.place.erase(0, 2);
    if (!out.place.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError("missing path or address after " + std::string(known) + ":");
  }
  return absl::InvalidArgumentError(
      "must start with one of snapshot:, native:, sqlite:, postgres:, mysql:, kine-sqlite:, "
      "kine-postgres:, kine-mysql:, etcd:");
}

std::string shown(const Endpoint& endpoint) {
  const std::string kind(name_of(endpoint.kind));
  // The kind doubles as the URL's scheme.
  if ((kind.ends_with("postgres") && endpoint.place.starts_with("postgres://")) ||
      endpoint.place.starts_with("mysql://")) {
    return kind + base::mask_url(endpoint.place.substr(endpoint.place.find(':')));
  }
  // The name of a file may have a colon and an @.
  const bool remote = kind.ends_with("postgres") || endpoint.kind == Kind::kEtcd;
  return kind + ":" + (remote ? base::mask_url : base::mask_passwords)(endpoint.place);
}

}  // namespace keelson::places
