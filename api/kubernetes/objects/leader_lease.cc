#include "api/kubernetes/objects/leader_lease.h"

#include <algorithm>
#include <initializer_list>
#include <nlohmann/json.hpp>

#include "api/base/check.h"
#include "api/base/wire.h"
#include "api/kubernetes/compression.h"
#include "api/kubernetes/envelope.h"
#include "api/kubernetes/objects/document.h"

namespace keelson::kubernetes {
namespace {

std::string without_fields(std::string_view message, std::initializer_list<uint32_t> numbers) {
  std::string out;
  const char* start = message.data();
  for (base::wire::Reader reader(message); reader.next(); start = reader.end_of_field()) {
    if (std::ranges::count(numbers, reader.field()) == 0) out.append(start, reader.end_of_field());
  }
  return out;
}

std::string with_field(std::string_view message, uint32_t number, std::string_view content) {
  std::string out = without_fields(message, {number});
  base::wire::append_message(out, number, content);
  return out;
}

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
  constexpr size_t kMagicBytes = 4;
  constexpr uint32_t kEnvelopeObject = 2, kLeaseSpec = 2;
  std::string buffer;
  const std::string_view value = decompress(stored, buffer).value_or("");
  if (const std::optional<Envelope> envelope = parse_envelope(value)) {
    const std::string spec = write_protobuf_spec(Document(value).root()["spec"].text(), record);
    const std::string lease = with_field(envelope->object, kLeaseSpec, spec);
    return std::string(value.substr(0, kMagicBytes)) +
           with_field(value.substr(kMagicBytes), kEnvelopeObject, lease);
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
