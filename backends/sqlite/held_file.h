// The file of a database, held against every other server and program of ours. SQLite keeps its log
// and its locks beside the file's name: a file that is used by two names at once is destroyed.
#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "api/base/file.h"

namespace keelson::sqlite {

// Lives longer than every connection to the file: closing a file takes away the locks that SQLite
// has on it in the same process.
class HeldFile {
 public:
  // Makes the file and the folders above it if they are missing. Other users of the machine cannot
  // read it afterwards, nor what SQLite lays beside it, which gets the file's rights. Fails if
  // another process uses the file under any path, or if the file has several hard links.
  absl::Status open(const std::string& path, base::FileSystem& files);

  // Without links, for SQLite.
  const std::string& path() const { return path_; }
  // A sentence for the operator when the file's rights could not be taken away; else "".
  const std::string& warning() const { return warning_; }

 private:
  absl::Status lock(const std::string& given, base::FileSystem& files);

  std::string path_, warning_;
  std::unique_ptr<base::File> lock_, second_lock_, file_;
};

// The two parts of it that concern files of other programs' as well. The first opens the file, or
// makes it for its owner alone; REQUIRES: this process has no connection to it, see above.
absl::Status open_or_make(const std::string& path, base::FileSystem& files,
                          std::unique_ptr<base::File>& out);
// FailedPrecondition if the file has several hard links.
absl::Status refuse_names(const std::string& path, base::File& file);

}  // namespace keelson::sqlite
