// The spill store under a real engine: loads, appends, replacement, and disks that fail.
#include <gmock/gmock.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <mutex>
#include <thread>

#include "api/base/status.h"
#include "backends/storage/values/spill_writer.h"
#include "shim/os/system.h"
#include "tests/backends/state/engine/engine_support.h"
#include "tests/support/eventually.h"
#include "tests/support/quiet_logger.h"
#include "tests/support/sim_disk.h"
#include "tests/support/status.h"

namespace keelson::values {
namespace {

using backends::Bucket;
using ::testing::HasSubstr;

constexpr int64_t kMiB = 1 << 20;
constexpr size_t kValueBytes = 16 << 10;
constexpr int kValuesPerMiB = kMiB / kValueBytes;

// Keeps a second handle to each file, because the files have no names.
class WatchedDisk final : public tests::SimDisk {
 public:
  WatchedDisk() : SimDisk(1) {}

  absl::StatusOr<std::unique_ptr<base::File>> open(const std::string& path, base::OpenMode mode,
                                                   uint32_t permissions) override {
    EXPECT_EQ(permissions, 0600U);
    KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<base::File> out,
                             SimDisk::open(path, mode, permissions));
    const std::lock_guard lock(handles_mutex_);
    handles_.push_back(SimDisk::open(path, base::OpenMode::kReadWrite, 0).value());
    return out;
  }
  size_t files() {
    const std::lock_guard lock(handles_mutex_);
    return handles_.size();
  }
  base::File& file(size_t number) {
    const std::lock_guard lock(handles_mutex_);
    return *handles_.at(number);
  }
  std::string bytes(size_t number) {
    std::string out;
    EXPECT_TRUE(file(number).read_at(0, 64 * kMiB, out).ok());
    return out;
  }

 private:
  std::mutex handles_mutex_;
  std::vector<std::unique_ptr<base::File>> handles_;
};

// The part of a store that a SpillWriter talks to. The test's thread is the engine's writer.
class EngineHost final : public backends::LogListener {
 public:
  EngineHost(SpillWriter& writer, int64_t cache_bytes)
      : writer_(writer), cache_bytes_(cache_bytes), driver_(make_driver()) {}

  void on_install(backends::CheckpointReader& rows, bool) override {
    const std::shared_ptr<engine::Driver> next = make_driver();
    const absl::Status restored = next->engine.restore(rows, {});
    if (!rows.failure().ok()) return;
    EXPECT_OK(restored);
    next->index = rows.index().value();
    const std::lock_guard lock(mutex_);
    replaced_.push_back(std::exchange(driver_, next));
  }
  std::unique_ptr<backends::CheckpointSource> checkpoint() override {
    return driver().engine.checkpoint();
  }
  std::unique_ptr<backends::CheckpointSource> unpinned_checkpoint() override {
    return driver().engine.unpinned_checkpoint();
  }
  void on_committed(std::span<const backends::LogEntry>) override {}
  void on_failed(std::span<const backends::ProposalId>, backends::AppendFailure) override {}
  void on_leadership(const backends::Leadership&) override {}

  engine::Driver& driver() {
    const std::lock_guard lock(mutex_);
    return *driver_;
  }

 private:
  std::shared_ptr<engine::Driver> make_driver() {
    engine::EngineOptions options;
    options.cache.values = writer_.values();
    options.cache.value_bytes = cache_bytes_;
    return std::make_shared<engine::Driver>(options);
  }

  SpillWriter& writer_;
  const int64_t cache_bytes_;
  std::mutex mutex_;
  std::shared_ptr<engine::Driver> driver_;
  std::vector<std::shared_ptr<engine::Driver>> replaced_;  // the writer may still read them
};

std::string value_of(int number, char fill) {
  std::string value = "plaintext-" + std::to_string(number);
  value.resize(kValueBytes, fill);
  return value;
}

void put_values(engine::Driver& driver, int count, char fill = 'a') {
  for (int i = 0; i < count; ++i) driver.put("secret-key-" + std::to_string(i), value_of(i, fill));
}

class Spill : public testing::Test {
 protected:
  Spill() {
    EXPECT_TRUE(disk_.make_dir("/cache", 0700).ok());
    disk_.on_sync = [this] { ++syncs_; };
    options_.directory = "/cache";
    options_.reserved_bytes = 0;
    options_.min_replaced_bytes = kMiB;
    options_.check_interval = options_.retry_delay = std::chrono::milliseconds(5);
  }
  ~Spill() override { writer_->stop(); }

  void start(int64_t cache_bytes) {
    writer_.emplace(options_, SpillParts{disk_, clock_, logger_, metrics_});
    host_.emplace(*writer_, cache_bytes);
    writer_->start(*host_, threads_);
  }
  engine::Engine& engine() { return host_->driver().engine; }
  absl::Status load(const engine::Driver& from) {
    engine::SavedRows rows(*from.engine.checkpoint());
    return writer_->install(rows, false);
  }
  // Into the engine, and into the one that never evicts.
  void put(int count, char fill = 'a') {
    put_values(host_->driver(), count, fill);
    put_values(reference_, count, fill);
  }
  // Does the engine's background work meanwhile.
  bool eventually(const std::function<bool()>& condition) {
    return tests::eventually([&] {
      host_->driver().settle();
      while (engine().cache_slice()) continue;
      return condition();
    });
  }
  bool evicts_to(int64_t bytes) {
    return eventually([&] { return engine().cached_bytes() <= bytes; });
  }
  bool has_rows_of(const engine::Driver& expected) {
    return engine::SavedRows(*engine().checkpoint()).of(Bucket::kKey) ==
           engine::SavedRows(*expected.engine.checkpoint()).of(Bucket::kKey);
  }
  absl::Status read_all() {
    const auto source = engine().checkpoint();
    source->rows(Bucket::kKey, [](auto, auto) { return true; });
    return source->failure();
  }
  ptrdiff_t logged(std::string_view text) const {
    return std::ranges::count_if(logger_.messages(), [&](const std::string& message) {
      return message.find(text) != std::string::npos;
    });
  }

  WatchedDisk disk_;
  std::atomic<int> syncs_ = 0;
  os::SystemClock clock_;
  os::SystemThreads threads_;
  tests::QuietLogger logger_;
  base::Registry metrics_;
  SpillOptions options_;
  engine::Driver reference_;
  std::optional<SpillWriter> writer_;
  std::optional<EngineHost> host_;
};

TEST_F(Spill, AStateThatFitsNeverTouchesTheDisk) {
  start(8 * kMiB);
  const uint64_t operations = disk_.operations();
  put_values(reference_, 3 * kValuesPerMiB);
  ASSERT_OK(load(reference_));
  put(kValuesPerMiB, 'b');
  EXPECT_FALSE(engine().cache_slice());
  writer_->wait_until_stored();
  EXPECT_EQ(disk_.operations(), operations);
  EXPECT_TRUE(has_rows_of(reference_));
}

TEST_F(Spill, ALargeStateIsEvictedWhileItLoads) {
  start(2 * kMiB);
  put_values(reference_, 6 * kValuesPerMiB);
  reference_.erase("secret-key-1", "secret-key-2");
  reference_.put("small", "value");
  put_values(reference_, 6 * kValuesPerMiB, 'b');
  ASSERT_OK(load(reference_));
  EXPECT_LE(engine().cached_bytes(), 3 * kMiB);
  EXPECT_GE(engine().cached_bytes(), kMiB) << "the newest values stay in memory";
  EXPECT_TRUE(has_rows_of(reference_));
  put(kValuesPerMiB, 'c');
  ASSERT_TRUE(evicts_to(2 * kMiB));
  EXPECT_TRUE(has_rows_of(reference_));
}

TEST_F(Spill, ARevisionMaySpanSeveralWrites) {
  start(1);
  std::vector<std::string> keys;
  for (int i = 0; i < 3 * kValuesPerMiB; ++i) keys.push_back(std::to_string(i));
  const std::string value = value_of(0, 'a');
  for (engine::Driver* driver : {&host_->driver(), &reference_}) {
    model::TxnRequest txn;
    for (const std::string& key : keys)
      txn.success.emplace_back(model::PutRequest{.key = key, .value = value});
    driver->apply(std::move(txn));
  }
  ASSERT_TRUE(evicts_to(0));
  EXPECT_TRUE(has_rows_of(reference_));
  ASSERT_OK(load(reference_));
  ASSERT_TRUE(evicts_to(0));
  EXPECT_TRUE(has_rows_of(reference_));
}

TEST_F(Spill, TheFileHasNoNameAndNoPlaintextAndIsNeverSynced) {
  start(1);
  put(10);
  ASSERT_TRUE(evicts_to(0));
  const std::vector<std::string> names = disk_.list("/cache").value();
  EXPECT_THAT(names, testing::IsEmpty());
  const std::string bytes = disk_.bytes(0);
  EXPECT_GT(bytes.size(), 10 * kValueBytes);
  for (const char* text : {"plaintext-", "secret-key-", "aaaaaaaa"})
    EXPECT_EQ(bytes.find(text), std::string::npos) << text;
  EXPECT_EQ(syncs_, 0);
}

TEST_F(Spill, ACorruptMovedOrTruncatedRowIsAnError) {
  start(1);
  put(2);
  ASSERT_TRUE(evicts_to(0));
  const std::string good = disk_.bytes(0);
  std::string flipped = good;
  flipped[100] ^= 1;
  const std::string swapped = good.substr(good.size() / 2) + good.substr(0, good.size() / 2);
  for (const std::string& bad : {flipped, swapped, good.substr(0, 100)}) {
    ASSERT_TRUE(disk_.file(0).truncate(0).ok());
    ASSERT_TRUE(disk_.file(0).write_at(0, bad).ok());
    const absl::Status status = read_all();
    EXPECT_TRUE(absl::IsDataLoss(status)) << status;
    EXPECT_THAT(error_message(status), HasSubstr("revision 2 from the value cache file in /cache"));
  }
  ASSERT_TRUE(disk_.file(0).write_at(0, good).ok());
  EXPECT_OK(read_all());
}

TEST_F(Spill, EachInstallHasItsOwnFile) {
  start(1);
  put(10);
  ASSERT_TRUE(evicts_to(0));
  engine::Engine& old = engine();
  engine::Driver other;  // the same revisions with other values
  put_values(other, 10, 'b');
  ASSERT_OK(load(other));
  ASSERT_TRUE(evicts_to(0));
  EXPECT_EQ(disk_.files(), 2U);
  EXPECT_TRUE(has_rows_of(other));
  EXPECT_TRUE(engine::SavedRows(*old.checkpoint()).of(Bucket::kKey) ==
              engine::SavedRows(*reference_.engine.checkpoint()).of(Bucket::kKey));
}

TEST_F(Spill, AFailedInstallKeepsThePreviousStore) {
  start(1);
  put(10);
  engine::SavedRows rows(*reference_.engine.checkpoint());
  std::swap(rows.of(Bucket::kKey)[3], rows.of(Bucket::kKey)[4]);
  EXPECT_THAT(error_message(writer_->install(rows, false)), HasSubstr("out of order"));
  put(10, 'b');
  ASSERT_TRUE(evicts_to(0));
  EXPECT_TRUE(has_rows_of(reference_));
}

TEST_F(Spill, AMostlyDeadFileIsReplacedUnderReadersAndWriters) {
  start(1);
  std::atomic<bool> done = false;
  std::thread reader([&] {
    while (!done) {
      model::RangeRequest request;
      request.key = "secret-key-";
      request.range_end = "secret-key.";
      EXPECT_EQ(engine().range(request).error, model::Error::kNone);
    }
  });
  for (int round = 1; round <= 3; ++round) {
    for (const char fill : {'a', 'b', 'c', 'd'}) put(2 * kValuesPerMiB, fill);
    EXPECT_TRUE(evicts_to(0));
    host_->driver().compact(engine().revision());
    reference_.compact(reference_.engine.revision());
    int added = 0;
    EXPECT_TRUE(eventually([&] {
      if (++added <= 20) put(1, 'e');
      return logged("replaced the value cache file") >= round;
    }));
  }
  done = true;
  reader.join();
  reference_.settle();
  EXPECT_TRUE(eventually([&] { return !engine().removal_due(); }));
  EXPECT_TRUE(has_rows_of(reference_));
  EXPECT_LT(disk_.bytes(disk_.files() - 1).size(), size_t{6} * kMiB);
  EXPECT_TRUE(eventually([&] { return disk_.bytes(0).size() <= 4 * kMiB; })) << "it is freed";
}

TEST_F(Spill, ValuesStayInMemoryWhileTheDiskIsFull) {
  options_.reserved_bytes = 2 * kMiB;
  disk_.set_capacity(5 * kMiB);
  start(1);
  put(8 * kValuesPerMiB);
  ASSERT_TRUE(eventually([&] { return engine().values()->failing(); }));
  ASSERT_TRUE(evicts_to(7 * kMiB + kMiB / 2)) << "what was stored is evicted";
  EXPECT_LE(disk_.bytes(0).size(), size_t{3} * kMiB);
  EXPECT_GT(engine().required_bytes(), 5 * kMiB);
  EXPECT_TRUE(has_rows_of(reference_));
  writer_->wait_until_stored();  // must not wait for space

  disk_.set_capacity(20 * kMiB);
  ASSERT_TRUE(evicts_to(0));
  EXPECT_TRUE(eventually([&] { return !engine().values()->failing(); }));
  EXPECT_TRUE(has_rows_of(reference_));
  EXPECT_EQ(logged("set --value-cache-dir to a writable directory"), 1);
}

TEST_F(Spill, AMissingDirectoryIsUsedOnceItExists) {
  options_.directory = "/later";
  start(1);
  put(10);
  ASSERT_TRUE(eventually([&] { return engine().values()->failing(); }));
  ASSERT_TRUE(disk_.make_dir("/later", 0700).ok());
  ASSERT_TRUE(evicts_to(0));
  EXPECT_TRUE(has_rows_of(reference_));
}

TEST_F(Spill, ADefaultDirectoryIsCreatedWhenItIsNeeded) {
  options_.directory = "/default/data";
  options_.create_directory = true;
  start(1);
  EXPECT_FALSE(disk_.exists("/default"));
  put(1);
  EXPECT_TRUE(evicts_to(0));
}

TEST_F(Spill, WithoutADiskALoadMayUseTheStartLimitAndNoMore) {
  options_.max_load_bytes = 6 * kMiB;
  disk_.set_capacity(0);
  start(kMiB);
  put_values(reference_, 5 * kValuesPerMiB);
  ASSERT_OK(load(reference_));
  EXPECT_TRUE(engine().values()->failing());
  EXPECT_TRUE(has_rows_of(reference_));

  put_values(reference_, 2 * kValuesPerMiB);
  const absl::Status status = load(reference_);
  EXPECT_TRUE(absl::IsResourceExhausted(status)) << status;
  EXPECT_THAT(error_message(status), HasSubstr("of memory, the limit is 6 MiB"));
  EXPECT_THAT(error_message(status), HasSubstr("--value-cache-dir"));
}

// An SQLite file had grown into the reserved bytes, so the server did not start again.
TEST_F(Spill, ALoadTakesTheReservedBytesRatherThanFail) {
  options_.max_load_bytes = 6 * kMiB;
  options_.reserved_bytes = 16 * kMiB;
  disk_.set_capacity(16 * kMiB);
  start(kMiB);
  put_values(reference_, 5 * kValuesPerMiB);
  ASSERT_OK(load(reference_));
  EXPECT_EQ(disk_.bytes(0).size(), 0U) << "memory is enough";

  put_values(reference_, 7 * kValuesPerMiB);
  ASSERT_OK(load(reference_));
  EXPECT_LT(engine().required_bytes(), 6 * kMiB);
  EXPECT_TRUE(has_rows_of(reference_));
}

}  // namespace
}  // namespace keelson::values
