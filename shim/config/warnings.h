// Settings that are valid, but make clients fail or do not do what they seem to. Pure.
#pragma once

#include <vector>

#include "shim/config/config.h"

namespace keelson::config {

// Appends a note with advice for each. REQUIRES: validate() has accepted `config`.
void warn_about_settings(const Config& config, std::vector<Note>& notes);

}  // namespace keelson::config
