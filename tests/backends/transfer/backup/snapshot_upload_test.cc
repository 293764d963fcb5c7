// Writing to a destination that hangs, or that returns other bytes.
#include "backends/transfer/backup/server/snapshot_upload.h"

#include <gtest/gtest.h>

#include <future>

#include "backends/transfer/backup/server/segment_rows.h"
#include "shim/os/posix_file.h"
#include "shim/os/system.h"
#include "tests/backends/transfer/backup/records.h"
#include "tests/support/quiet_logger.h"
#include "tests/support/status.h"

namespace keelson::backup {
namespace {

// Starting an upload blocks until release(). Reading returns other bytes than were written.
class FaultyStore final : public objects::ObjectStore {
 public:
  void release() { released_.set_value(); }

  absl::StatusOr<std::unique_ptr<objects::Upload>> upload(const std::string&, uint64_t) override {
    released_.get_future().wait();
    return absl::UnavailableError("down");
  }
  absl::Status put(const std::string&, std::string_view) override { return absl::OkStatus(); }
  absl::Status read(const std::string&,
                    absl::FunctionRef<absl::Status(std::string_view)> take) override {
    return take("stored");
  }
  absl::StatusOr<objects::Listing> list(const std::string&) override { return objects::Listing(); }
  absl::Status remove(const std::string&) override { return absl::OkStatus(); }
  absl::Status abort_stale_uploads(const std::string&, base::Duration) override { return {}; }
  void cancel() override {}

 private:
  std::promise<void> released_;
};

TEST(SnapshotUpload, ReleasesTheStateWhileTheDestinationHangs) {
  os::SystemClock clock;
  os::SystemThreads threads;
  os::OpenSslDigests digests;
  const auto files = os::make_posix_file_system();
  base::SeededRandom random(1);
  tests::QuietLogger logger;
  base::Registry metrics;
  std::vector<model::RecordRef> records;
  for (Revision revision = 2; revision < 34; ++revision)
    records.push_back(put_record(revision, "key", std::string(1 << 20, 'v')));
  FaultyStore objects;
  SnapshotUpload upload(objects, {clock, threads, digests, *files, random, logger, metrics});
  const base::MonotonicTime deadline = clock.now() + std::chrono::milliseconds(500);
  const absl::Status status = upload.send("a.db", ChangeRows(records), [&] {
    return clock.now() > deadline ? absl::AbortedError("low on memory") : absl::OkStatus();
  });
  objects.release();
  EXPECT_EQ(error_message(status), "low on memory");
}

TEST(WriteVerified, ComparesEveryByte) {
  FaultyStore objects;
  EXPECT_OK(write_verified(objects, "a", "stored"));
  for (const char* written : {"storeD", "store", "stored and more"})
    EXPECT_EQ(error_message(write_verified(objects, "a", written)),
              "a is damaged: it reads back differently");
}

}  // namespace
}  // namespace keelson::backup
