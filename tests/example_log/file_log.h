// An example backend: one member whose log is one file. docs/experiments.md says how to use it.
//
// It saves no checkpoints, so the file only grows and every start replays all of it.
#pragma once

#include <atomic>

#include "api/base/executor.h"
#include "api/base/file.h"
#include "backends/contract/log.h"

namespace keelson::example {

class FileLog final : public backends::Log {
 public:
  // The directory must exist. The references must outlive the log.
  FileLog(std::string directory, const std::vector<std::string>& peer_urls, base::FileSystem& files,
          base::Threads& threads, const base::Clock& clock);

  absl::Status start(backends::LogListener& listener) override;
  void stop() override;
  backends::Identity identity() const override { return {ClusterId(0xc1), MemberId(0xa1)}; }
  backends::LogStatus status() override;
  void append(std::vector<backends::Proposal> proposals) override;
  void on_applied(Index index) override { applied_ = index; }
  void read_barrier(base::Done<backends::BarrierReply> done) override;
  bool sole_writer() const override { return true; }

 private:
  absl::Status replay();
  void commit(std::vector<backends::Proposal> proposals);
  void deliver(std::string_view body, backends::ProposalId id);

  const std::string directory_;
  const std::string peer_urls_;
  base::FileSystem& files_;
  backends::LogListener* listener_ = nullptr;
  std::unique_ptr<base::File> file_;
  uint64_t size_ = 0;  // bytes of whole records
  std::atomic<Index> last_{Index()}, applied_{Index()};
  std::atomic<bool> stopped_{false};
  base::Executor writer_;  // its one thread orders the proposals
};

}  // namespace keelson::example
