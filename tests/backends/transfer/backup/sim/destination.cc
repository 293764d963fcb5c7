#include "tests/backends/transfer/backup/sim/destination.h"

#include "api/base/status.h"

namespace keelson::backup::sim {

absl::Status Destination::put(const std::string& path, std::string_view bytes) {
  KEELSON_RETURN_IF_ERROR(hooks_.travel());
  if (hooks_.hold(path, bytes)) return absl::UnavailableError("the request has timed out");
  files_[path] = bytes;
  hooks_.on_put(path);
  return hooks_.travel();
}

absl::Status Destination::read(const std::string& path,
                               absl::FunctionRef<absl::Status(std::string_view)> take) {
  KEELSON_RETURN_IF_ERROR(hooks_.travel());
  const auto file = files_.find(path);
  absl::Status status = file == files_.end() ? absl::NotFoundError(path) : take(file->second);
  KEELSON_RETURN_IF_ERROR(hooks_.travel());
  return status;
}

absl::StatusOr<objects::Listing> Destination::list(const std::string& folder) {
  KEELSON_RETURN_IF_ERROR(hooks_.travel());
  const std::string prefix = folder.empty() ? "" : folder + "/";
  objects::Listing out;
  for (auto at = files_.lower_bound(prefix); at != files_.end() && at->first.starts_with(prefix);) {
    const size_t slash = at->first.find('/', prefix.size());
    const std::string name = at->first.substr(prefix.size(), slash - prefix.size());
    if (slash == std::string::npos) {
      out.objects.push_back({name, at++->second.size()});
    } else {
      out.folders.push_back(name);
      at = files_.lower_bound(prefix + name + "/~");
    }
  }
  KEELSON_RETURN_IF_ERROR(hooks_.travel());
  return out;
}

absl::Status Destination::remove(const std::string& path) {
  KEELSON_RETURN_IF_ERROR(hooks_.travel());
  files_.erase(path);
  return hooks_.travel();
}

}  // namespace keelson::backup::sim
