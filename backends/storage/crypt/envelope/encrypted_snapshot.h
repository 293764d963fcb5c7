// An encrypted snapshot. The file and the encryption configuration are enough to read it.
//
// It has the rows of an encrypted checkpoint (encrypted_rows.h), including the keyring.
#pragma once

#include "absl/status/status.h"
#include "backends/contract/checkpoint.h"
#include "backends/storage/crypt/envelope/encrypted_rows.h"
#include "backends/storage/crypt/keys/keyring_store.h"

namespace keelson::crypt {

// Takes its keys and keyring from KeyManager::export_keys().
using EncryptedSnapshot = EncryptingSource;

// Reads a snapshot's keyring. NotFound if it has none, DataLoss if it is corrupt.
absl::Status read_keyring(backends::CheckpointReader& rows, Keyring& out);

}  // namespace keelson::crypt
