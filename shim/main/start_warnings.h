// Warnings about settings that are valid, but do not fit this machine or backend.
#pragma once

#include "shim/main/startup.h"

namespace keelson::main {

// Only logs. For the main thread.
void warn_about_settings(const Startup& startup, const Runtime& runtime);

}  // namespace keelson::main
