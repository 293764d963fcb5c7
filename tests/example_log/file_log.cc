#include "tests/example_log/file_log.h"

#include <latch>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/digest.h"
#include "api/base/status.h"

namespace keelson::example {

namespace {
constexpr Term kTerm{1};
// A record is a CRC-32C of its remaining bytes, the size of the command, and the command.
constexpr size_t kHeaderBytes = 8;
}  // namespace

FileLog::FileLog(std::string directory, std::vector<std::string> peer_urls, base::FileSystem& files,
                 base::Threads& threads, const base::Clock& clock)
    : directory_(std::move(directory)),
      peer_urls_(std::move(peer_urls)),
      files_(files),
      writer_(threads, clock, {.name = "log"}) {}

absl::Status FileLog::start(backends::LogListener& listener) {
  listener_ = &listener;
  const std::string path = directory_ + "/log";
  const auto mode = files_.exists(path) ? base::OpenMode::kReadWrite : base::OpenMode::kCreateNew;
  KEELSON_RETURN_IF_ERROR(files_.open(path, mode, 0600, file_).status());
  if (!file_->lock_flock().ok())
    return absl::FailedPreconditionError("another process uses " + path);
  KEELSON_RETURN_IF_ERROR(files_.sync_dir(directory_).status());
  listener.on_leadership({identity().member, true, kTerm});
  // The first entry adds this member. It follows from the flags, so it is not saved.
  deliver({0, "",
           std::make_shared<model::MembershipChange>(model::MembershipChange{
               model::MembershipChange::Kind::kAdd, identity().member, peer_urls_, "", {}})});
  KEELSON_RETURN_IF_ERROR(replay());
  KEELSON_RETURN_IF_ERROR(listener.refusal());
  KEELSON_RETURN_IF_ERROR(file_->truncate(size_).status());
  return file_->sync_all().status();
}

// Takes the first bad record for a write that a crash has torn. A production log must also tell
// that from damage in the middle of the file.
absl::Status FileLog::replay() {
  uint64_t file_size = 0;
  std::string bytes;
  KEELSON_RETURN_IF_ERROR(file_->size(file_size).status());
  KEELSON_RETURN_IF_ERROR(file_->read_at(0, file_size, bytes).status());
  for (std::string_view rest = bytes; rest.size() >= kHeaderBytes;) {
    const std::string_view record = rest.substr(0, kHeaderBytes + base::load_le32(&rest[4]));
    if (base::crc32c(0, record.substr(4)) != base::load_le32(record.data())) break;
    deliver({0, std::string(record.substr(kHeaderBytes))});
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
  for (const backends::Proposal& proposal : proposals) {
    if (stopped_ || proposal.change != nullptr) {
      using enum backends::AppendFailure;
      listener_->on_failed({&proposal.id, 1}, stopped_ ? kUnknown : kRefused);
      continue;
    }
    std::string record = std::string(kHeaderBytes, '\0') + proposal.data;
    base::store_le32(&record[4], static_cast<uint32_t>(proposal.data.size()));
    base::store_le32(record.data(), base::crc32c(0, std::string_view(record).substr(4)));
    // After a failed sync nobody knows what the disk holds, so the process must end.
    KEELSON_CHECK(file_->write_at(size_, record).ok() && file_->sync_data().ok(),
                  "cannot write the log");
    size_ += record.size();
    deliver(proposal);
  }
}

void FileLog::deliver(const backends::Proposal& proposal) {
  last_ = last_.load().next();
  const auto kind =
      proposal.change ? backends::EntryKind::kMembership : backends::EntryKind::kCommand;
  const backends::LogEntry entry{last_,      kTerm, kind, proposal.data, proposal.change.get(),
                                 proposal.id};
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
