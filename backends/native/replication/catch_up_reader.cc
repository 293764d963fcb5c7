#include "backends/native/replication/catch_up_reader.h"

#include <string>

#include "api/base/status.h"

namespace keelson::native {

void CatchUpReader::start(std::shared_ptr<WalRead> read) {
  {
    base::Lock lock(mutex_);
    if (stopped_) return;
    queue_.push_back(std::move(read));
  }
  wake_.notify_one();
  if (threads_ != nullptr && thread_ == nullptr)
    thread_ = threads_->start("catch-up", [this] { run(); });
}

void CatchUpReader::stop() {
  {
    base::Lock lock(mutex_);
    stopped_ = true;
  }
  wake_.notify_one();
  thread_.reset();
}

void CatchUpReader::run() {
  while (const std::shared_ptr<WalRead> read = next(/*wait=*/true)) execute(*read);
}

void CatchUpReader::step() {
  while (const std::shared_ptr<WalRead> read = next(/*wait=*/false)) execute(*read);
}

std::shared_ptr<WalRead> CatchUpReader::next(bool wait) {
  base::Lock lock(mutex_);
  while (wait && !stopped_ && queue_.empty()) lock.wait(wake_);
  if (stopped_ || queue_.empty()) return nullptr;
  std::shared_ptr<WalRead> read = std::move(queue_.front());
  queue_.pop_front();
  return read;
}

void CatchUpReader::execute(WalRead& read) const {
  uint64_t bytes = 0;
  absl::Status decrypted;
  read.status = read.source->read(read.from, read.last, [&](const core::Entry& stored) {
    core::Entry& entry = read.entries.emplace_back(stored);
    decrypted = to_plaintext(entry);
    bytes += entry.data.size() + kBufferedEntryOverhead;
    return decrypted.ok() && bytes < read.max_bytes;
  });
  read.status.Update(decrypted);
  read.done = true;
  on_done_();
}

// Also makes the entry the owner of its data.
absl::Status CatchUpReader::to_plaintext(core::Entry& entry) const {
  const wal::EntryPlace place{entry.index, entry.term, entry.type, entry.sealed};
  auto data = std::make_shared<std::string>();
  if (entry.sealed) {
    KEELSON_RETURN_IF_ERROR(encryption_.decrypt(place, entry.data, *data));
  } else {
    KEELSON_RETURN_IF_ERROR(encryption_.check_plaintext(place, entry.data));
    data->assign(entry.data);
  }
  entry.data = *data;
  entry.sealed = false;
  entry.owner = std::move(data);
  return absl::OkStatus();
}

}  // namespace keelson::native
