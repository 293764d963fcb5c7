#include "backends/crypt/kms/kms_key.h"

#include <utility>

#include "absl/strings/str_replace.h"
#include "api/base/bytes.h"

namespace keelson::crypt {
namespace {

constexpr size_t kNumber = 8;

class KmsKey final : public Key {
 public:
  // A name may have a slash, and is not to be taken for the beginning of another's.
  KmsKey(KmsClient client, std::string key_id, std::shared_ptr<KmsLoad> load, KmsRole role)
      : client_(std::move(client)),
        all_("kms/" + absl::StrReplaceAll(client_.plugin().name, {{"%", "%25"}, {"/", "%2F"}}) +
             "/"),
        load_(std::move(load)),
        role_(role),
        key_id_(std::move(key_id)) {}

  std::string id() const override {
    base::Lock lock(mutex_);
    return all_ + key_id_;
  }
  bool knows(std::string_view id) const override { return id.starts_with(all_); }
  std::string reads() const override { return all_ + "*"; }
  std::string endpoint() const override { return client_.plugin().socket; }

  std::string wrap(SeedId number, const Secret& seed, WrappedCopy& out) override {
    if (const KmsFault health = require_health(); !health.ok()) return load_->note(health);
    Wiped plain;
    plain.text.reserve(kNumber + seed.view().size());
    plain.text.resize(kNumber);
    base::store_be64(plain.text.data(), number.value());
    plain.text += seed.view();
    KmsSealed sealed;
    KmsFault fault = client_.encrypt(plain.text, sealed);
    if (fault.ok()) fault = follow(sealed.key_id);
    if (!fault.ok()) return load_->note(fault);
    out.key = all_ + sealed.key_id;
    out.bytes = write_sealed(sealed);
    out.endpoint = endpoint();
    return "";
  }

  std::string unwrap(SeedId number, const WrappedCopy& wrapped, Secret& seed) override {
    Wiped plain;
    const std::string wrong = open(number, wrapped, plain);
    if (!wrong.empty()) {
      return "the key " + wrapped.key + " does not open the seed " +
             std::to_string(number.value()) + ": " + wrong;
    }
    seed = Secret(std::string_view(plain.text).substr(kNumber));
    return "";
  }

 private:
  KmsFault require_health() {
    if (role_ != KmsRole::kFirst || id() != all_) return {};
    std::string named;
    KmsFault fault = client_.status(named);
    base::Lock lock(mutex_);
    if (fault.ok()) key_id_ = named;
    return fault;
  }

  // The key may have changed since the plugin was asked for its Status, which then names it now.
  KmsFault follow(const std::string& encrypted_with) {
    {
      base::Lock lock(mutex_);
      if (key_id_ == encrypted_with) return {};
    }
    std::string named;
    KmsFault fault = client_.status(named);
    if (!fault.ok()) return fault;
    if (named != encrypted_with) {
      fault.text = "the KMS plugin " + client_.plugin().name + " encrypts with the key " +
                   encrypted_with + ", and its Status names " + named;
      return fault;
    }
    base::Lock lock(mutex_);
    key_id_ = named;
    return {};
  }

  std::string open(SeedId number, const WrappedCopy& wrapped, Wiped& plain) {
    if (const KmsFault health = require_health(); !health.ok()) return load_->note(health);
    KmsSealed sealed;
    if (std::string wrong = read_sealed(wrapped.bytes, sealed); !wrong.empty()) return wrong;
    KmsFault fault = client_.decrypt(sealed, plain);
    // Plugins report an outage of their key service and a lost key with the same error code.
    if (std::string named; !fault.ok() && !fault.away && role_ != KmsRole::kRestore)
      fault.unhealthy = client_.status(named).unhealthy;
    if (!fault.ok()) return load_->note(fault);
    const bool own =
        plain.text.size() > kNumber && base::load_be64(plain.text.data()) == number.value();
    return own ? "" : "the KMS plugin " + client_.plugin().name + " decrypts something else";
  }

  const KmsClient client_;
  const std::string all_;  // what the ids of all its keys begin with
  const std::shared_ptr<KmsLoad> load_;
  const KmsRole role_;
  mutable base::Mutex mutex_;
  std::string key_id_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

std::string KmsLoad::note(const KmsFault& fault) {
  base::Lock lock(mutex_);
  const bool may_pass = fault.away || fault.unhealthy || trouble_ == Trouble::kAway;
  trouble_ = may_pass ? Trouble::kAway : Trouble::kAnswered;
  return fault.text;
}

KmsLoad::Trouble KmsLoad::trouble() const {
  base::Lock lock(mutex_);
  return trouble_;
}

std::shared_ptr<Key> make_kms_key(KmsClient client, std::string key_id,
                                  std::shared_ptr<KmsLoad> load, KmsRole role) {
  return std::make_shared<KmsKey>(std::move(client), std::move(key_id), std::move(load), role);
}

}  // namespace keelson::crypt
