#include "backends/native/startup/restore_mark.h"

#include <memory>

#include "api/base/status.h"

namespace keelson::native {

namespace {
std::string restore_mark_path(const std::string& data_dir) {
  return data_dir + "/member/" + kRestoreMark;
}
}  // namespace

absl::Status set_restore_mark(base::FileSystem& files, const std::string& data_dir) {
  const std::string path = restore_mark_path(data_dir);
  std::unique_ptr<base::File> file;
  KEELSON_RETURN_IF_ERROR(files.open(path, base::OpenMode::kCreate, 0600, file).status());
  return files.sync_dir(base::folder_of(path)).status();
}

bool has_restore_mark(base::FileSystem& files, const std::string& data_dir) {
  return files.exists(restore_mark_path(data_dir));
}

absl::Status remove_restore_mark(base::FileSystem& files, const std::string& data_dir) {
  return files.remove(restore_mark_path(data_dir)).status();
}

}  // namespace keelson::native
