// The one place where backends differ: the choice of the Log.
#pragma once

#include <memory>
#include <string>

#include "backends/crypt/keys/key_manager.h"
#include "backends/log.h"
#include "backends/native/options.h"
#include "shim/main/serve.h"

namespace keelson::main {

// "" or a sentence for the operator. `keeper` outlives the log, as does what `connect` calls on.
std::string make_log(const ServeOptions& options, const Runtime& runtime, crypt::Keeper& keeper,
                     native::Connect connect, std::unique_ptr<backends::Log>& out);

}  // namespace keelson::main
