#include "shim/auth/token_provider.h"

#include <openssl/rand.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "api/base/status.h"
#include "api/model/auth.h"
#include "api/proto/rpc.pb.h"
#include "api/proto/stored.pb.h"
#include "shim/auth/jwt_claims.h"
#include "shim/auth/jwt_signer.h"
#include "shim/auth/token_table.h"

namespace keelson::auth {
namespace {

using model::Error;

// Keeps the sum of a time and a TTL within a Duration.
constexpr base::Duration kMaxTtl = std::chrono::years(100);

class SimpleProvider final : public TokenProvider, private model::SimpleTokens {
 public:
  SimpleProvider(base::Duration ttl, const base::Clock& clock)
      : ttl_(std::min(ttl, kMaxTtl)), clock_(clock) {}

  bool find(std::string_view token, uint64_t auth_revision, Identity& out) override {
    const base::Duration time = now();
    TokenTable::Entry* entry = table_.find(token, time);
    if (entry == nullptr) return false;
    if (entry->expiry.load() < time + ttl_) entry->expiry = time + ttl_ + kRenewalStep;
    out.user = entry->user;
    out.auth_revision = auth_revision;
    out.simple_token = token;
    return true;
  }

  bool is_ahead(std::string_view token, model::Store& store) override {
    return is_after(token, store.status().applied);
  }

  std::string logged_token(std::string_view user, Index applied) override {
    const std::string token = table_.longest_lived([&](const TokenTable::Entry& entry) {
      return entry.user == user && !is_after(entry.token, applied);
    });
    Identity unused;
    return find(token, 0, unused) ? token : "";
  }

  void issue(const std::string& user, uint64_t, model::Store& store,
             base::Done<model::Reply> done) override {
    const std::optional<std::string> prefix = random_token_prefix();
    if (!prefix) return std::move(done)(model::Reply::failed(Error::kAuthCryptoFailed));
    storedpb::LoginRequest login;
    login.set_name(user);
    login.set_simple_token(*prefix);
    model::Command command;
    command.storage = std::make_unique<std::string>(login.SerializeAsString());
    command.body = model::AuthRequest{model::AuthRequest::Kind::kAuthenticate, *command.storage};
    store.propose(std::move(command), std::move(done));
  }

  model::SimpleTokens* simple_tokens() override { return this; }

 private:
  // A busy token's expiry is written this often, so that threads can share its cache line.
  static constexpr base::Duration kRenewalStep = std::chrono::milliseconds(100);

  // The suffix is the index of the entry before the login.
  static bool is_after(std::string_view token, Index applied) {
    token.remove_prefix(token.find('.') + 1);
    uint64_t index = 0;
    std::from_chars(token.data(), token.data() + token.size(), index);
    return index >= applied.value();
  }

  base::Duration now() const { return clock_.now().since_start; }
  void add(std::string_view token, std::string_view user) override {
    table_.add(token, {.user = std::string(user), .expiry = now() + ttl_}, now());
  }
  void revoke_user(std::string_view user) override { table_.remove_user(user); }
  void revoke_all() override { table_.clear(); }
  bool is_valid(std::string_view token) override { return table_.find(token, now()) != nullptr; }

  const base::Duration ttl_;
  const base::Clock& clock_;
  TokenTable table_;
};

class JwtProvider final : public TokenProvider {
 public:
  JwtProvider(const TokenOptions& options, std::unique_ptr<JwtSigner> signer,
              const base::Clock& clock)
      : sign_method_(options.sign_method),
        ttl_(std::min(options.ttl, kMaxTtl)),
        verify_only_(options.private_key.empty()),
        signer_(std::move(signer)),
        clock_(clock) {}

  bool find(std::string_view token, uint64_t auth_revision, Identity& out) override {
    const TokenTable::Entry* entry = verified_.find(token, now());
    if (entry == nullptr) return false;
    out.user = entry->user;
    out.auth_revision = entry->auth_revision;
    out.ahead = entry->auth_revision > auth_revision;
    return true;
  }

  void verify(std::string_view token) override {
    if (verified_.find(token, now()) != nullptr) return;
    std::optional<Claims> claims = unverified_claims(token, sign_method_, now());
    if (claims && signer_->verify(std::string(token)))
      verified_.add(token, std::move(*claims), now());
  }

  bool is_ahead(std::string_view token, model::Store& store) override {
    const std::optional<Claims> claims = unverified_claims(token, sign_method_, now());
    if (!claims) return false;
    // Enabling auth keeps the revision.
    return claims->auth_revision >= store.auth_revision() + (store.auth_required() ? 1 : 0);
  }

  // Unlike etcd, this writes nothing to the log: no member needs to learn of the token.
  void issue(const std::string& user, uint64_t auth_revision, model::Store& store,
             base::Done<model::Reply> done) override {
    if (verify_only_) return std::move(done)(model::Reply::failed(Error::kVerifyOnly));
    const Claims claims{user, auth_revision,
                        std::chrono::floor<std::chrono::seconds>(now() + ttl_)};
    const std::optional<std::string> token = signer_->sign(encode_claims(claims));
    if (!token) return std::move(done)(model::Reply::failed(Error::kAuthCryptoFailed));
    verified_.add(*token, claims, now());
    std::move(done)(token_reply(*token, store));
  }

  bool verify_only() const override { return verify_only_; }

 private:
  static constexpr size_t kCachedTokens = 20'000;  // an evicted one is verified again

  base::Duration now() const { return clock_.wall().since_epoch; }

  const std::string sign_method_;
  const base::Duration ttl_;
  const bool verify_only_;
  const std::unique_ptr<JwtSigner> signer_;
  const base::Clock& clock_;
  TokenTable verified_{kCachedTokens};
};

}  // namespace

// Sixteen letters, as in etcd: 91 bits.
std::optional<std::string> random_token_prefix() {
  std::string prefix;
  while (prefix.size() < 16) {
    unsigned char byte = 0;
    if (RAND_bytes(&byte, 1) != 1) return std::nullopt;
    if (absl::ascii_isalpha(byte)) prefix.push_back(static_cast<char>(byte));
  }
  return prefix;
}

model::Reply token_reply(const std::string& token, model::Store& store) {
  etcdserverpb::AuthenticateResponse response;
  response.set_token(token);
  const model::StoreStatus status = store.status();
  return {Error::kNone, status.revision, status.term, response.SerializeAsString()};
}

std::unique_ptr<TokenProvider> make_simple_provider(base::Duration ttl, const base::Clock& clock) {
  return std::make_unique<SimpleProvider>(ttl, clock);
}

absl::StatusOr<std::unique_ptr<TokenProvider>> make_jwt_provider(const TokenOptions& options,
                                                                 const base::Clock& clock) {
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<JwtSigner> signer, JwtSigner::make(options));
  return std::make_unique<JwtProvider>(options, std::move(signer), clock);
}

}  // namespace keelson::auth
