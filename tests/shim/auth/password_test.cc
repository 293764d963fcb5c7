// bcrypt hashes, with Go's limits.
#include "shim/auth/password.h"

#include <gtest/gtest.h>

#include <string>

namespace keelson::auth {
namespace {

TEST(Password, HashesAreSaltedAndInGosFormat) {
  for (const std::string password : {"", "secret", "pässwörd"}) {
    const std::string hash = hash_password(password, 4).value();
    EXPECT_TRUE(hash.starts_with("$2a$04$")) << hash;
    EXPECT_NE(hash, hash_password(password, 4));
    EXPECT_TRUE(password_matches(password, hash));
    EXPECT_TRUE(password_matches(password, "$2y$" + hash.substr(4)));  // as htpasswd writes it
    EXPECT_FALSE(password_matches(password + "x", hash));
  }
}

TEST(Password, OnlyTheFirst72BytesCount) {
  const std::string longest(72, 'p'), hash = hash_password(longest, 4).value();
  EXPECT_EQ(check_new_password(longest + "p"), model::Error::kPasswordTooLong);
  EXPECT_TRUE(password_matches(longest + std::string(1000, 'x'), hash));
  EXPECT_FALSE(password_matches(longest.substr(1), hash));
}

TEST(Password, ANulDoesNotEndIt) {
  const std::string with_nul("ab\0c", 4);
  EXPECT_EQ(check_new_password(with_nul), model::Error::kPasswordHasNul);
  EXPECT_FALSE(password_matches(with_nul, hash_password("ab", 4).value()));
}

TEST(Password, AMalformedHashMatchesNothing) {
  const std::string hash = hash_password("", 4).value();
  for (const std::string& bad : {std::string(), hash.substr(0, 29), "$1" + hash.substr(2),
                                 "$2a$99" + hash.substr(6), "$2a$04$" + std::string(53, '*')}) {
    EXPECT_FALSE(password_matches("", bad)) << bad;
  }
}

}  // namespace
}  // namespace keelson::auth
