#include "backends/storage/crypt/kms/kms_key.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_replace.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "api/proto/kms.pb.h"
#include "backends/storage/crypt/kms/kms_validation.h"

namespace keelson::crypt {
namespace {

class KmsKek final : public Kek {
 public:
  // Slashes in the name are escaped, so that no plugin's ID prefix matches another plugin's IDs.
  KmsKek(KmsClient client, std::string key_id, std::shared_ptr<KmsLoad> load, KmsRole role)
      : client_(std::move(client)),
        id_prefix_("kms/" +
                   absl::StrReplaceAll(client_.plugin().name, {{"%", "%25"}, {"/", "%2F"}}) + "/"),
        load_(std::move(load)),
        role_(role),
        key_id_(std::move(key_id)) {}

  std::string id() const override {
    base::Lock lock(mutex_);
    return id_prefix_ + key_id_;
  }
  bool matches(std::string_view id) const override { return id.starts_with(id_prefix_); }
  std::string family() const override { return id_prefix_ + "*"; }
  std::string endpoint() const override { return client_.plugin().socket; }

  absl::StatusOr<WrappedCopy> wrap(SeedId seed_id, const Secret& seed) override {
    KEELSON_RETURN_IF_ERROR(require_health());
    Wiped plaintext;
    pack_seed(seed_id, seed, plaintext);
    v2::EncryptResponse encrypted;
    const absl::Status status = client_.encrypt(plaintext.text, encrypted);
    if (!status.ok()) return load_->record(status, absl::IsUnavailable(status));
    KEELSON_RETURN_IF_ERROR(confirm_key_id(encrypted.key_id()));
    return WrappedCopy{id_prefix_ + encrypted.key_id(), encrypted.SerializeAsString(), endpoint()};
  }

  absl::StatusOr<Secret> unwrap(SeedId seed_id, const WrappedCopy& wrapped) override {
    absl::StatusOr<Secret> seed = decrypt(seed_id, wrapped);
    if (seed.ok()) return seed;
    return base::with_context(
        "key " + wrapped.key + " cannot decrypt DEK seed " + std::to_string(seed_id.value()),
        seed.status());
  }

 private:
  absl::StatusOr<std::string> fetch_key_id() {
    absl::StatusOr<std::string> key_id = client_.current_key_id();
    if (key_id.ok()) return key_id;
    return load_->record(key_id.status(), is_kms_outage(key_id.status()));
  }

  absl::Status require_health() {
    if (role_ != KmsRole::kFirst || id() != id_prefix_) return absl::OkStatus();
    KEELSON_ASSIGN_OR_RETURN(std::string current, fetch_key_id());
    base::Lock lock(mutex_);
    key_id_ = std::move(current);
    return absl::OkStatus();
  }

  // The KEK may have been rotated since the last Status call. Status must then report the new ID.
  absl::Status confirm_key_id(const std::string& used) {
    if (id() == id_prefix_ + used) return absl::OkStatus();
    KEELSON_ASSIGN_OR_RETURN(std::string current, fetch_key_id());
    if (current != used) {
      const absl::Status mismatch =
          absl::InternalError("KMS plugin " + client_.plugin().name + " encrypted with key ID " +
                              used + ", but its Status reports " + current);
      return load_->record(mismatch, /*outage=*/false);
    }
    base::Lock lock(mutex_);
    key_id_ = std::move(current);
    return absl::OkStatus();
  }

  absl::StatusOr<Secret> decrypt(SeedId seed_id, const WrappedCopy& wrapped) {
    KEELSON_RETURN_IF_ERROR(require_health());
    v2::EncryptResponse encrypted;
    if (!encrypted.ParseFromString(wrapped.bytes))
      return absl::DataLossError("the stored copy is not a valid protobuf message");
    if (const absl::Status status = validate_response(encrypted); !status.ok())
      return absl::DataLossError("the stored copy is corrupt: " + base::error_text(status));
    Wiped plaintext;
    if (const absl::Status status = client_.decrypt(encrypted, plaintext); !status.ok()) {
      // Plugins report an outage of their key service and a lost key with the same error code.
      const bool outage =
          absl::IsUnavailable(status) ||
          (role_ != KmsRole::kRestore && is_kms_outage(client_.current_key_id().status()));
      return load_->record(status, outage);
    }
    Secret seed = unpack_seed(seed_id, plaintext.text);
    if (!seed.empty()) return seed;
    return absl::DataLossError("KMS plugin " + client_.plugin().name +
                               " returned plaintext that is not this seed");
  }

  const KmsClient client_;
  const std::string id_prefix_;  // shared by the IDs of all KEKs of this plugin
  const std::shared_ptr<KmsLoad> load_;
  const KmsRole role_;
  mutable base::Mutex mutex_;
  std::string key_id_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

absl::Status KmsLoad::record(const absl::Status& error, bool outage) {
  KEELSON_CHECK(!error.ok(), "only failures are recorded");
  base::Lock lock(mutex_);
  failure_ = std::max(failure_, outage ? KmsFailure::kOutage : KmsFailure::kRejected);
  return absl::FailedPreconditionError(error.message());
}

KmsFailure KmsLoad::failure() const {
  base::Lock lock(mutex_);
  return failure_;
}

std::shared_ptr<Kek> make_kms_kek(KmsClient client, std::string key_id,
                                  std::shared_ptr<KmsLoad> load, KmsRole role) {
  return std::make_shared<KmsKek>(std::move(client), std::move(key_id), std::move(load), role);
}

}  // namespace keelson::crypt
