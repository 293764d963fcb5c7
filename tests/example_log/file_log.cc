#include "tests/example_log/file_log.h"

#include <latch>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/digest.h"
#include "api/base/status.h"
#include "backends/contract/sole_member.h"

namespace keelson::example {

namespace {
constexpr Term kTerm{1};
// A record is a CRC-32C of its remaining bytes, the size of its body, and the body: a type
// followed by a command or by this member's peer URLs.
constexpr size_t kHeaderBytes = 8;
constexpr char kCommand = 'c', kAdd = 'a', kUpdate = 'u';
}  // namespace

FileLog::FileLog(std::string directory, const std::vector<std::string>& peer_urls,
                 base::FileSystem& files, base::Threads& threads, const base::Clock& clock)
    : directory_(std::move(directory)),
      peer_urls_(absl::StrJoin(peer_urls, ",")),
      files_(files),
      writer_(threads, clock, {.name = "log"}) {}

absl::Status FileLog::start(backends::LogListener& listener) {
  listener_ = &listener;
  const std::string path = directory_ + "/log";
  const auto mode = files_.exists(path) ? base::OpenMode::kReadWrite : base::OpenMode::kCreateNew;
  KEELSON_ASSIGN_OR_RETURN(file_, files_.open(path, mode, 0600));
  if (!file_->lock(base::LockKind::kFlock).ok())
    return absl::FailedPreconditionError("another process uses " + path);
  KEELSON_RETURN_IF_ERROR(files_.sync_dir(directory_));
  listener.on_leadership({identity().member, true, kTerm});
  // The first entry adds this member. It follows from the flags, so it is not saved.
  deliver(kAdd + peer_urls_, 0);
  KEELSON_RETURN_IF_ERROR(replay());
  KEELSON_RETURN_IF_ERROR(listener.refusal());
  KEELSON_RETURN_IF_ERROR(file_->truncate(size_));
  return file_->sync_all();
}

// Takes the first bad record for a write that a crash has torn. A production log must also tell
// that from damage in the middle of the file.
absl::Status FileLog::replay() {
  std::string bytes;
  KEELSON_ASSIGN_OR_RETURN(const uint64_t file_size, file_->size());
  KEELSON_RETURN_IF_ERROR(file_->read_at(0, file_size, bytes));
  for (std::string_view rest = bytes; rest.size() >= kHeaderBytes;) {
    const std::string_view record = rest.substr(0, kHeaderBytes + base::load_le32(&rest[4]));
    if (base::crc32c(0, record.substr(4)) != base::load_le32(record.data())) break;
    deliver(record.substr(kHeaderBytes), 0);
    size_ += record.size();
    rest.remove_prefix(record.size());
  }
  return absl::OkStatus();
}

void FileLog::append(std::vector<backends::Proposal> proposals) {
  writer_.post([this, batch = std::move(proposals)](base::JobStatus status) mutable {
    if (status == base::JobStatus::kRun) commit(std::move(batch));
  });
}

void FileLog::commit(std::vector<backends::Proposal> proposals) {
  using enum backends::AppendFailure;
  const auto refused = backends::take_out_votes(proposals, identity().member);
  if (!refused.empty()) listener_->on_failed(refused, kRefused);
  for (const auto& [id, data, change, only_in] : proposals) {
    if (stopped_) {
      listener_->on_failed({&id, 1}, kUnknown);
      continue;
    }
    const std::string body =
        change ? kUpdate + absl::StrJoin(change->peer_urls, ",") : kCommand + data;
    std::string record = std::string(kHeaderBytes, '\0') + body;
    base::store_le32(&record[4], static_cast<uint32_t>(body.size()));
    base::store_le32(record.data(), base::crc32c(0, std::string_view(record).substr(4)));
    // After a failed sync nobody knows what the disk holds, so the process must end.
    KEELSON_CHECK(file_->write_at(size_, record).ok() && file_->sync_data().ok(),
                  "cannot write the log");
    size_ += record.size();
    deliver(body, id);
  }
}

void FileLog::deliver(std::string_view body, backends::ProposalId id) {
  last_ = last_.load().next();
  backends::LogEntry entry{last_, kTerm, backends::EntryKind::kCommand, body.substr(1), {}, id};
  model::MembershipChange change;
  if (body[0] != kCommand) {
    if (body[0] == kUpdate) change.kind = model::MembershipChange::Kind::kUpdate;
    change.member = identity().member;
    change.peer_urls = absl::StrSplit(std::string(entry.data), ',');
    entry.kind = backends::EntryKind::kMembership;
    entry.membership = &change;
  }
  listener_->on_committed({&entry, 1});
}

void FileLog::read_barrier(base::Done<backends::BarrierReply> done) {
  std::move(done)({stopped_ ? model::Error::kStopped : model::Error::kNone, applied_});
}

backends::LogStatus FileLog::status() {
  const Index last = last_;
  return {last, last, kTerm, identity().member};
}

// The writer fails the queued proposals, so that the listener is never called by two threads.
void FileLog::stop() {
  stopped_ = true;
  std::latch drained(1);
  writer_.post([&drained](base::JobStatus) { drained.count_down(); });
  drained.wait();
  writer_.stop();
}

}  // namespace keelson::example
