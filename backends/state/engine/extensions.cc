#include "backends/state/engine/extensions.h"

#include "api/base/wire.h"
#include "api/proto/stored.pb.h"
#include "backends/state/engine/engine.h"
#include "backends/state/engine/parse_row.h"

namespace keelson::engine {

namespace wire = base::wire;

bool is_extension(const model::Command& command) {
  return std::holds_alternative<model::LeaseKeepAliveRequest>(command.body) ||
         std::holds_alternative<model::LeaseExpireRequest>(command.body) ||
         std::holds_alternative<model::SettingsRequest>(command.body) ||
         std::holds_alternative<model::RevisionBumpRequest>(command.body);
}

absl::Status check_level(const model::SettingsRequest& settings) {
  if (settings.level <= kSupportedLevel) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the log is at feature level " + std::to_string(settings.level) +
      ", but this version supports levels up to " + std::to_string(kSupportedLevel) +
      "; upgrade keelson to a newer version");
}

void encode(const model::LeaseKeepAliveRequest& request, std::string& out) {
  wire::append_int(out, 1, request.id);
}
void encode(const model::LeaseExpireRequest& request, std::string& out) {
  wire::append_int(out, 1, request.id);
  wire::append_uint(out, 2, request.renewal.value());
}
void encode(const model::SettingsRequest& request, std::string& out) {
  storedpb::Settings settings;
  settings.set_min_lease_ttl_seconds(request.min_lease_ttl_seconds);
  settings.set_max_learners(request.max_learners);
  settings.set_level(request.level);
  out += settings.SerializeAsString();
}
void encode(const model::RevisionBumpRequest& request, std::string& out) {
  wire::append_int(out, 1, request.amount);
}

bool decode(std::string_view bytes, model::LeaseKeepAliveRequest& out) {
  wire::Reader reader(bytes);
  while (reader.next()) {
    if (reader.field() == 1) out.id = reader.integer();
  }
  return reader.ok();
}
bool decode(std::string_view bytes, model::LeaseExpireRequest& out) {
  wire::Reader reader(bytes);
  while (reader.next()) {
    if (reader.field() == 1) out.id = reader.integer();
    if (reader.field() == 2) out.renewal = Index(reader.uint());
  }
  return reader.ok();
}
bool decode(std::string_view bytes, model::SettingsRequest& out) {
  storedpb::Settings settings;
  if (!parse_row(bytes, settings)) return false;
  out.min_lease_ttl_seconds = settings.min_lease_ttl_seconds();
  out.max_learners = settings.max_learners();
  out.level = settings.level();
  return true;
}
bool decode(std::string_view bytes, model::RevisionBumpRequest& out) {
  wire::Reader reader(bytes);
  while (reader.next()) {
    if (reader.field() == 1) out.amount = reader.integer();
  }
  return reader.ok();
}

}  // namespace keelson::engine
