#include "backends/native/replication/catch_up_reader.h"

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
    decrypted = encryption_.to_plaintext(entry);
    bytes += entry.data.size() + kBufferedEntryOverhead;
    return decrypted.ok() && bytes < read.max_bytes;
  });
  read.status.Update(decrypted);
  read.done = true;
  on_done_();
}

}  // namespace keelson::native
