#include "backends/transfer/backup/server/timeline_writer.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/storage/crypt/envelope/encrypted_rows.h"
#include "backends/transfer/backup/format/catalog.h"
#include "backends/transfer/backup/server/ownership.h"
#include "backends/transfer/backup/server/segment_rows.h"

namespace keelson::backup {

namespace {

std::span<const model::RecordRef> last_revision_of(const std::vector<model::RecordRef>& records) {
  const Revision last = records.back()->mod();
  return {std::ranges::partition_point(
              records, [&](const model::RecordRef& record) { return record->mod() < last; }),
          records.end()};
}

// The revision that a restore bumps to has no changes, and neither have those before it.
void keep_consecutive(std::vector<model::RecordRef>& records) {
  const auto jump = std::ranges::adjacent_find(
      records, [](const auto& a, const auto& b) { return b->mod() > a->mod() + 1; });
  if (jump != records.end()) records.erase(jump + 1, records.end());
}

}  // namespace

TimelineWriter::TimelineWriter(const Context& context, LocalHistory& history, ChangeBuffer& buffer,
                               AuthHistory& auth)
    : context_(context),
      history_(history),
      buffer_(buffer),
      auth_(auth),
      random_(context.runtime.random.next()),
      id_(base::hex16(random_.next())) {}

absl::StatusOr<std::string> TimelineWriter::claim(absl::Time now, const std::string& after,
                                                  const std::string& location) {
  now = std::max(now, time_of_timeline(after).value_or(absl::InfinitePast()) + absl::Seconds(1));
  KEELSON_ASSIGN_OR_RETURN(const auto existing, list_timelines(context_.objects));
  std::string name =
      timeline_name(unused_timeline_time(now, existing), context_.cluster.cluster_id(),
                    static_cast<uint32_t>(random_.next()));
  KEELSON_RETURN_IF_ERROR(context_.objects.put(writer_path(name, location), ""));
  return name;
}

absl::StatusOr<Tip> TimelineWriter::create(const std::string& timeline, const Position& position,
                                           Parent parent) {
  const auto records = history_.read(position.revision, position.revision, 0);
  if (!records) return absl::UnavailableError("the current revision was compacted meanwhile");
  Head head;
  head.revision = head.chain_start = position.revision;
  head.digest = history_.digest(*records);
  head.time = position.time;
  KEELSON_RETURN_IF_ERROR(auth_.sample());
  for (const auto& state : auth_.after(Index())) {
    head.auth = state->mark;
    head.auth_index = state->index;
  }
  head.created = position.time;
  if (!parent.timeline.empty()) {
    const absl::StatusOr<Head> last = read_head(context_.objects, parent.timeline);
    if (!last.ok() && !is_unusable(last.status())) return last.status();
    if (last.ok()) parent.heartbeats = last->heartbeats;
    head.parent = std::move(parent);
  }
  Tip tip{timeline, {}, true, position.monotonic};
  KEELSON_RETURN_IF_ERROR(commit(tip, std::move(head)));
  return tip;
}

absl::Status TimelineWriter::append(const std::string& timeline, Head& head, Revision to,
                                    absl::FunctionRef<absl::Status()> between) {
  const auto catch_up = [&](Revision last) -> absl::Status {
    while (head.revision < last) {
      KEELSON_RETURN_IF_ERROR(append_changes(timeline, head, last));
      if (head.revision < last) KEELSON_RETURN_IF_ERROR(between());
    }
    return absl::OkStatus();
  };
  // After the position was taken, so that no later sample dates a change before it.
  KEELSON_RETURN_IF_ERROR(auth_.sample());
  for (const auto& state : auth_.after(head.auth_index)) {
    if (state->mark == head.auth) continue;
    if (state->revision > head.revision) {
      // A change among revisions that are lost is archived after the gap.
      const Revision revision = std::max(state->revision, history_.first_available());
      KEELSON_RETURN_IF_ERROR(catch_up(std::min(revision, to)));
    }
    KEELSON_RETURN_IF_ERROR(append_auth(timeline, head, *state));
  }
  return catch_up(to);
}

absl::Status TimelineWriter::advance(Tip& tip, const Position& position) {
  KEELSON_CHECK(tip.confirmed, "a copy of a store does not write the timeline of its original");
  Head head = tip.head;
  const absl::Time expected = head.time + absl::FromChrono(position.monotonic - tip.time_seen);
  if (position.time > expected + kMinTimeGap) head.add_time_gap({expected, position.time});
  // The commits show the other members that a backlog is being worked off.
  KEELSON_RETURN_IF_ERROR(
      append(tip.timeline, head, position.revision, [&] { return commit(tip, head); }));
  if (position.current) {
    head.time = std::max(head.time, position.time);
    ++head.heartbeats;
  }
  if (context_.runtime.clock.now() > keep_buffer_until_) std::string().swap(encoded_);
  KEELSON_RETURN_IF_ERROR(commit(tip, std::move(head)));
  if (position.current) tip.time_seen = position.monotonic;
  return absl::OkStatus();
}

absl::Status TimelineWriter::append_only(const Tip& tip, const Position& position) {
  KEELSON_CHECK(tip.confirmed, "a copy of a store does not write the timeline of its original");
  Head head = tip.head;
  return append(tip.timeline, head, position.revision, [] { return absl::OkStatus(); });
}

bool TimelineWriter::has_changes(const Head& head) {
  if (buffer_.last_revision() > head.revision || !auth_.sample().ok()) return true;
  return std::ranges::any_of(auth_.after(head.auth_index),
                             [&](const auto& state) { return state->mark != head.auth; });
}

absl::Status TimelineWriter::release(Tip& tip) {
  tip.head.writer_id.clear();
  return write_head(context_.objects, tip.timeline, tip.head);
}

absl::Status TimelineWriter::commit(Tip& tip, Head head) {
  head.index = std::max(head.index, context_.store.status().applied);
  head.writer_id = id_;
  head.merged_into.clear();
  head.interval = absl::FromChrono(context_.options.archive_interval);
  head.raft_state = raft_state(context_);
  head.encrypted = context_.key_manager.keys()->encrypts();
  head.writer_member = context_.cluster.local_id();
  head.writer_name = context_.options.member_name;
  KEELSON_RETURN_IF_ERROR(write_head(context_.objects, tip.timeline, head));
  if (head.chain_start != tip.head.chain_start && tip.head.revision != 0) {
    context_.counters.gaps.add();
    KEELSON_LOG(context_.runtime.logger, kWarn,
                "revisions were compacted before they could be archived; taking a full backup",
                {"archived-revision", tip.head.revision}, {"next-revision", head.chain_start + 1});
  }
  tip.head = std::move(head);
  buffer_.trim(tip.head.revision);
  return absl::OkStatus();
}

absl::Status TimelineWriter::append_changes(const std::string& timeline, Head& head, Revision to) {
  const size_t max_bytes = segment_bytes(context_.options);
  auto records = history_.read(head.revision + 1, to, max_bytes);
  if (!records)
    records = history_.read(std::max(history_.first_available(), head.revision + 1), to, max_bytes);
  if (!records || records->empty())
    return absl::UnavailableError("revisions are compacted faster than they can be archived");
  keep_consecutive(*records);
  SegmentName name;
  name.first = records->front()->mod();
  name.last = records->back()->mod();
  SegmentHeader header;
  header.stamps = buffer_.stamps(name.first, name.last);
  name.time = head.latest_time() + absl::Microseconds(1);
  for (Stamp& stamp : header.stamps) {
    if (name.time - stamp.time > Stamp::kExactWithin) stamp.exact = false;
    name.time = stamp.time = std::max(name.time, stamp.time);
  }
  if (name.first != head.revision + 1) {
    head.chain_start = name.first - 1;
    head.segment.reset();
  }
  ChangeRows rows(*records);
  KEELSON_RETURN_IF_ERROR(rows.add_leases(context_.state));
  encode(timeline, head, name, std::move(header), rows);
  head.digest = history_.digest(last_revision_of(*records));
  return upload(timeline, name, head);
}

absl::Status TimelineWriter::append_auth(const std::string& timeline, Head& head,
                                         const AuthState& state) {
  SegmentName name;
  name.first = head.revision + 1;
  name.last = head.revision;
  name.time = std::max(head.latest_time(), state.time) + absl::Microseconds(1);
  SegmentHeader header;
  header.index = head.auth_index = state.index;
  header.ignored_force_disable = state.ignored_force_disable;
  head.auth = state.mark;
  encode(timeline, head, name, std::move(header), state.rows);
  return upload(timeline, name, head);
}

void TimelineWriter::encode(const std::string& timeline, const Head& head, SegmentName& name,
                            SegmentHeader header, const backends::CheckpointSource& rows) {
  const std::shared_ptr<const crypt::Keys> keys = context_.key_manager.keys();
  if (keys->encrypts()) header.keyring = crypt::encode(keys->portable_keyring());
  name.keys = keyring_checksum(header.keyring);
  name.id = static_cast<uint32_t>(1 + random_.below(UINT32_MAX));
  if (head.segment) {
    name.parent = head.segment->id;
    header.parent_file = head.segment->file();
  }
  header.path = name.path(timeline);
  if (!keys->encrypts()) return encode_segment(header, rows, encoded_);
  encode_segment(header, crypt::EncryptingSource(rows, keys), encoded_);
}

absl::Status TimelineWriter::upload(const std::string& timeline, const SegmentName& name,
                                    Head& head) {
  const std::string path = name.path(timeline);
  const absl::Status status = write_verified(context_.objects, path, encoded_);
  // A restore would otherwise take the damaged file for the continuation of the head.
  if (absl::IsDataLoss(status)) context_.objects.remove(path).IgnoreError();
  KEELSON_RETURN_IF_ERROR(status);
  context_.counters.uploaded_bytes.add(encoded_.size());
  if (encoded_.size() > encoded_.capacity() / 4)
    keep_buffer_until_ = context_.runtime.clock.now() + std::chrono::seconds(30);
  head.revision = name.last;
  head.segment = name;
  return absl::OkStatus();
}

}  // namespace keelson::backup
