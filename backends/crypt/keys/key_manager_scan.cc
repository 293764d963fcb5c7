// The Keeper's read-only operations, `status` and `verify`. Neither changes the store or the keys
// in use, and neither holds a lock while it reads stored data.
#include <utility>

#include "api/base/status.h"
#include "backends/crypt/keys/key_manager.h"

namespace keelson::crypt {

// A rotation during the scan can add a seed that the scan does not know, so it is repeated then.
absl::StatusOr<Survey> Keeper::scan(ScanDepth depth, OpenFn open_keys) {
  constexpr int kAttempts = 5;
  if (store_ == nullptr) return Survey();  // the memory backend
  absl::StatusOr<SeedBook> keyring = store_->read();
  for (int attempt = 1; keyring.ok(); ++attempt) {
    absl::StatusOr<Keys> opened = open_keys(*keyring);
    if (!opened.ok()) return opened.status();
    Survey out;
    out.keys = std::make_shared<const Keys>(*std::move(opened));
    absl::Status status = base::to_status(store_->count(out.keys, depth, out.tally));
    if (status.ok() && depth == ScanDepth::kWithLog) status = out.tally.rejected;
    if (status.ok()) return out;
    absl::StatusOr<SeedBook> now = store_->read();
    if (attempt == kAttempts || !now.ok() || *now == *keyring) return status;
    keyring = std::move(now);
  }
  return keyring.status();
}

absl::StatusOr<Survey> Keeper::survey() {
  Wiped text;
  const bool readable = configured() && read_text(parts_.files, options_.file, text).empty();
  const std::string digest = hash(text.text);
  base::Lock lock(mutex_);
  const bool unseen_edit = readable && digest != seen_;
  const std::shared_ptr<const KeyRing> in_use = ring_;
  lock.unlock();
  absl::StatusOr<Survey> out = scan(ScanDepth::kCheckpoint, [&](const SeedBook& keyring) {
    return open_keyring(*in_use, *keys(), keyring);
  });
  if (!out.ok()) return out;
  const Keys& stored = *out->keys;
  out->conforms = !unseen_edit && stored.follow_file() && stored.settled() && stored.scrubbed() &&
                  out->tally.exposed == 0 && !keys()->found_plaintext();
  out->complaint = complaint_with(kms_.probe());
  return out;
}

// Runs the code of a start on a copy of the keyring, with nothing that is already open.
absl::StatusOr<Survey> Keeper::verify() {
  KeyRing fresh;
  if (configured()) {
    Wiped text;
    std::string error = read_text(parts_.files, options_.file, text);
    if (error.empty()) error = parse(text.text, fresh);
    if (error.empty()) error = kms_.make_unwatched_keys(fresh);
    if (!error.empty())
      return base::to_status("encryption configuration " + options_.file + ": " + error);
  }
  return scan(ScanDepth::kWithLog, [&](const SeedBook& stored) {
    SeedBook copy = stored;
    return reconcile(fresh, Keys(), {}, copy);
  });
}

}  // namespace keelson::crypt
