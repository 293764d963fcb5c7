// How `keelson restore` names its restore point. Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "cli/restore/backup_source.h"

namespace keelson::cli {

// A point without a timeline is one in the snapshot at RestoreReport::full_path.
std::string point_text(const backup::RestoreReport& point);
nlohmann::ordered_json point_json(const backup::RestoreReport& point);

}  // namespace keelson::cli
