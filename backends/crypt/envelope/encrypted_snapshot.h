// A snapshot that leaves the server sealed: its file and the configuration are enough to read it.
//
// It has the rows of an encrypted checkpoint (sealed_rows.h), the keyring among them.
#pragma once

#include <string>

#include "backends/checkpoint.h"
#include "backends/crypt/envelope/encrypted_rows.h"
#include "backends/crypt/keys/keyring_store.h"

namespace keelson::crypt {

// Takes its keys and keyring from Keeper::share().
using SealedSnapshot = SealingSource;

// The seeds among the rows of a snapshot. "" or why there are none.
std::string read_seeds(backends::CheckpointReader& rows, SeedBook& out);

}  // namespace keelson::crypt
