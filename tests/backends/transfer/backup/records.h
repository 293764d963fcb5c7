// Records for the tests of this folder.
#pragma once

#include <string_view>

#include "api/model/record.h"

namespace keelson::backup {

inline model::RecordRef put_record(Revision revision, std::string_view key, std::string_view value,
                                   int64_t version = 1, LeaseId lease = 0) {
  return model::RecordRef::adopt(
      model::Record::make({key, value, revision, revision, version, lease}));
}

inline model::RecordRef delete_record(Revision revision, std::string_view key) {
  return model::RecordRef::adopt(model::Record::make_tombstone(key, revision));
}

}  // namespace keelson::backup
