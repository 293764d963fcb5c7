// Where a log keeps the wrapped seeds of all that it has sealed.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "api/base/file.h"
#include "api/base/mutex.h"
#include "backends/crypt/keys/keys.h"
#include "backends/crypt/keys/scan_result.h"

namespace keelson::crypt {

// Thread-safe. Answers are "" or a sentence for the operator.
class SeedStore {
 public:
  virtual ~SeedStore() = default;
  // Reads the book, which is empty where nothing was ever sealed, has it changed, and stores it if
  // it is another one then; nobody else does the same meanwhile. Durable on return. What `change`
  // answers is the answer, and nothing is stored if that is not "". It may take seconds, and be
  // called again with a newer book; the last call counts.
  virtual std::string update(absl::FunctionRef<std::string(SeedBook& book)> change) = 0;

  // The keyring as it is stored. Writes nothing.
  virtual absl::StatusOr<SeedBook> read() = 0;

  // Reads and decrypts the stored data. A value that cannot be decrypted is an error.
  virtual std::string count(std::shared_ptr<const Keys> keys, ScanDepth, Tally& out) {
    (void)keys;
    out = {};
    return "";
  }

  // For a shared store, and only within update(): the other live instances, and what they learn
  // about this one if the update succeeds.
  virtual std::vector<InstanceKeys> peers() const { return {}; }
  virtual void publish(const InstanceKeys&) {}
};

// In memory alone: for who reads what a store has sealed, and leaves the store as it is.
class SeedCopy final : public SeedStore {
 public:
  explicit SeedCopy(SeedBook book = {}) : book_(std::move(book)) {}
  std::string update(absl::FunctionRef<std::string(SeedBook& book)> change) override;
  absl::StatusOr<SeedBook> read() override;

 private:
  base::Mutex mutex_;
  SeedBook book_ ABSL_GUARDED_BY(mutex_);
};

// In a file, which is replaced as a whole. docs/formats/data_directory.md has it.
class SeedFile : public SeedStore {
 public:
  SeedFile(base::FileSystem& files, std::string path) : files_(files), path_(std::move(path)) {}
  std::string update(absl::FunctionRef<std::string(SeedBook& book)> change) override;
  absl::StatusOr<SeedBook> read() override;

 private:
  // The keyring while the file does not exist. The first update() stores it.
  virtual std::string read_initial(SeedBook&) { return ""; }
  std::string load(SeedBook& out);
  std::string write(const SeedBook& book);

  base::FileSystem& files_;
  const std::string path_;
  base::Mutex mutex_;
  bool unsynced_ = false;  // the file was replaced, but perhaps not durably
};

}  // namespace keelson::crypt
