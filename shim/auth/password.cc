#include "shim/auth/password.h"

#include <crypt.h>
#include <openssl/crypto.h>

#include <array>
#include <memory>

#include "api/base/check.h"

namespace keelson::auth {
namespace {

constexpr size_t kMaxPasswordBytes = 72;
// "$2a$10$", 22 characters of salt, 31 of digest.
constexpr size_t kVersionSize = 4, kSettingSize = 29, kHashSize = 60;
// Go writes "$2a$", but for every version it computes what libxcrypt calls "$2b$".
constexpr char kStoredVersion[] = "$2a$", kComputedVersion[] = "$2b$";

std::optional<std::string> run_bcrypt(const std::string& password, const std::string& setting) {
  const auto scratch = std::make_unique<crypt_data>();
  const char* hash = crypt_rn(password.c_str(), setting.c_str(), scratch.get(), sizeof *scratch);
  if (hash == nullptr || std::string_view(hash).size() != kHashSize) return std::nullopt;
  return std::string(hash).replace(0, kVersionSize, kStoredVersion);
}

}  // namespace

model::Error check_new_password(std::string_view password) {
  if (password.size() > kMaxPasswordBytes) return model::Error::kPasswordTooLong;
  if (password.find('\0') != std::string_view::npos) return model::Error::kPasswordHasNul;
  return model::Error::kNone;
}

std::optional<std::string> hash_password(const std::string& password, int cost) {
  KEELSON_CHECK(check_new_password(password) == model::Error::kNone, "the password was checked");
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting{};
  // Without random bytes, libxcrypt takes the salt from the kernel.
  if (crypt_gensalt_rn(kComputedVersion, cost, nullptr, 0, setting.data(), setting.size()) ==
      nullptr) {
    return std::nullopt;
  }
  return run_bcrypt(password, setting.data());
}

bool password_matches(std::string_view password, std::string_view hash) {
  password = password.substr(0, kMaxPasswordBytes);
  if (check_new_password(password) != model::Error::kNone) return false;
  if (hash.size() < kHashSize || !hash.starts_with("$2")) return false;
  std::string setting(hash.substr(0, kSettingSize));
  const std::optional<std::string> computed =
      run_bcrypt(std::string(password), setting.replace(0, kVersionSize, kComputedVersion));
  return computed && CRYPTO_memcmp(computed->data() + kSettingSize, hash.data() + kSettingSize,
                                   kHashSize - kSettingSize) == 0;
}

}  // namespace keelson::auth
