#include "backends/crypt/keys/keyring_store.h"

#include "api/base/status.h"

namespace keelson::crypt {

using base::IoError;
using base::OpenMode;

absl::StatusOr<SeedBook> SeedCopy::read() {
  base::Lock lock(mutex_);
  return book_;
}

std::string SeedCopy::update(absl::FunctionRef<std::string(SeedBook& book)> change) {
  base::Lock lock(mutex_);
  SeedBook book = book_;
  std::string wrong = change(book);
  if (wrong.empty()) book_ = std::move(book);
  return wrong;
}

std::string SeedFile::update(absl::FunctionRef<std::string(SeedBook& book)> change) {
  base::Lock lock(mutex_);
  SeedBook book;
  if (std::string wrong = load(book); !wrong.empty()) return wrong;
  const SeedBook before = book;
  std::string wrong = change(book);
  const bool durable = !unsynced_ && (book.seeds.empty() || files_.exists(path_));
  if (wrong.empty() && (book != before || !durable)) wrong = write(book);
  return wrong;
}

absl::StatusOr<SeedBook> SeedFile::read() {
  base::Lock lock(mutex_);
  if (unsynced_) return absl::UnavailableError(path_ + " could not be synced");
  SeedBook keyring;
  if (const std::string error = load(keyring); !error.empty()) return base::to_status(error);
  return keyring;
}

std::string SeedFile::load(SeedBook& out) {
  out = {};
  if (!files_.exists(path_)) return read_initial(out);
  std::unique_ptr<base::File> file;
  uint64_t size = 0;
  std::string text;
  IoError error = files_.open(path_, OpenMode::kRead, 0, file);
  if (error.ok()) error = file->size(size);
  if (error.ok()) error = file->read_at(0, size, text);
  if (!error.ok()) return error.text();
  return decode(text, out) ? "" : path_ + " does not hold the seeds of sealed data";
}

std::string SeedFile::write(const SeedBook& book) {
  const std::string building = path_ + ".tmp";
  std::unique_ptr<base::File> file;
  IoError error = files_.open(building, OpenMode::kCreate, 0600, file);
  if (error.ok()) error = file->write_at(0, encode(book));
  if (error.ok()) error = file->sync_all();
  if (error.ok()) error = files_.rename(building, path_);
  if (!error.ok()) return error.text();
  error = files_.sync_dir(base::folder_of(path_));
  unsynced_ = !error.ok();
  return error.text();
}

}  // namespace keelson::crypt
