#include "backends/native/startup/marks.h"

#include <memory>

#include "api/base/status.h"

namespace keelson::native {

namespace {
std::string mark_path(const std::string& data_dir, std::string_view mark) {
  return data_dir + "/member/" + std::string(mark);
}
}  // namespace

absl::Status set_mark(base::FileSystem& files, const std::string& data_dir, std::string_view mark) {
  const std::string path = mark_path(data_dir, mark);
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<base::File> file,
                           files.open(path, base::OpenMode::kCreate, 0600));
  return files.sync_dir(base::folder_of(path));
}

bool has_mark(base::FileSystem& files, const std::string& data_dir, std::string_view mark) {
  return files.exists(mark_path(data_dir, mark));
}

absl::Status remove_mark(base::FileSystem& files, const std::string& data_dir,
                         std::string_view mark) {
  if (!has_mark(files, data_dir, mark)) return absl::OkStatus();
  return files.remove(mark_path(data_dir, mark));
}

}  // namespace keelson::native
