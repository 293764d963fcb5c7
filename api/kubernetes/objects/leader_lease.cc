#include "api/kubernetes/objects/leader_lease.h"

#include <nlohmann/json.hpp>

#include "api/base/check.h"
#include "api/base/wire.h"
#include "api/kubernetes/compression.h"
#include "api/kubernetes/envelope.h"
#include "api/kubernetes/objects/document.h"
#include "api/kubernetes/objects/protobuf_edit.h"

namespace keelson::kubernetes {
namespace {

std::string write_protobuf_spec(std::string_view old_spec, const LeaderRecord& record) {
  constexpr uint32_t kHolderIdentity = 1, kLeaseDurationSeconds = 2, kRenewTime = 4;
  constexpr uint32_t kSeconds = 1, kNanos = 2;
  const timespec renewed = absl::ToTimespec(record.renewed);
  std::string time;
  base::wire::append_int(time, kSeconds, renewed.tv_sec);
  base::wire::append_int(time, kNanos, renewed.tv_nsec / 1000 * 1000);  // it is a MicroTime
  std::string out = without_fields(old_spec, {kHolderIdentity, kLeaseDurationSeconds, kRenewTime});
  base::wire::append_message(out, kHolderIdentity, record.holder);
  base::wire::append_int(out, kLeaseDurationSeconds, absl::ToInt64Seconds(record.duration));
  base::wire::append_message(out, kRenewTime, time);
  return out;
}

}  // namespace

std::optional<LeaderRecord> read_leader_record(std::string_view stored) {
  const Document document(stored);
  if (document.kind() != "Lease" || document.api_version() != "coordination.k8s.io/v1")
    return std::nullopt;
  const Field spec = document.root()["spec"];
  return LeaderRecord{
      spec["holderIdentity"].text(), absl::Seconds(spec["leaseDurationSeconds"].integer()),
      spec["renewTime"].time().value_or(absl::InfinitePast()), !spec["strategy"].text().empty()};
}

std::string write_leader_record(std::string_view stored, const LeaderRecord& record) {
  constexpr uint32_t kLeaseSpec = 2;
  std::string buffer;
  const std::string_view value = decompress(stored, buffer).value_or("");
  if (parse_envelope(value)) {
    const std::string spec = write_protobuf_spec(Document(value).root()["spec"].text(), record);
    return with_object_field(value, kLeaseSpec, spec);
  }
  const std::unique_ptr<nlohmann::json> lease = parse_json_or_cbor(value);
  KEELSON_CHECK(lease != nullptr, "the value is a Lease");
  nlohmann::json& spec = (*lease)["spec"];
  if (!spec.is_object()) spec = nlohmann::json::object();
  spec["holderIdentity"] = record.holder;
  spec["leaseDurationSeconds"] = absl::ToInt64Seconds(record.duration);
  spec["renewTime"] = absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", record.renewed, absl::UTCTimeZone());
  return lease->dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace keelson::kubernetes
