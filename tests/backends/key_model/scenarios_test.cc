// Key management faults that once lost data or hid plaintext, each as a fixed sequence of steps.
// Providers are letters, as in encryption_files.h.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "api/base/status.h"
#include "tests/backends/key_model/model_store.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

using testing::HasSubstr;
using testing::Not;

class KeyScenario : public testing::Test {
 protected:
  // An instance that has stored one Secret in the checkpoint and one in the log.
  std::unique_ptr<ModelInstance> start(const std::string& providers,
                                       const std::string& path = "/etc/a") {
    write_file(store.disk, path, encryption_file(providers));
    auto out = std::make_unique<ModelInstance>(store, path);
    EXPECT_EQ(out->start(), "");
    EXPECT_TRUE(out->put("secrets"));
    out->checkpoint();
    out->reencrypt();
    EXPECT_TRUE(out->put("secrets"));
    return out;
  }
  bool reload(ModelInstance& instance, const std::string& providers,
              const std::string& path = "/etc/a") {
    write_file(store.disk, path, encryption_file(providers));
    return instance.reload();
  }
  std::string restore(const std::string& providers) {
    return store.restore(encryption_file(providers));
  }
  static crypt::KeyStatus status(ModelInstance& instance) {
    return instance.key_manager().key_status().value();
  }
  static std::string verify(ModelInstance& instance) {
    return base::error_text(instance.key_manager().verify().status());
  }
  static std::string primary(ModelInstance& instance) {
    return status(instance).keys->keyring().seeds.at(0).key();
  }
  void plant_plaintext() {
    store.query("UPDATE kv SET value = CAST('" + *store.acknowledged.begin() +
                "' AS BLOB), seed = 0");
  }
  // Leaves the keyring as earlier releases write it, and no instance.
  void downgrade() {
    crypt::Keyring keyring;
    ASSERT_TRUE(crypt::decode(store.keyring(), keyring));
    const crypt::Keyring legacy{keyring.seeds, crypt::digest_rules(keyring.rules, 0)};
    store.query("UPDATE seeds SET book = '" + crypt::encode(legacy) + "'");
    store.query("DELETE FROM etcd_rows WHERE bucket = 'keyring'");
    store.query("DELETE FROM instances");
  }

  ModelStore store;
};

TEST_F(KeyScenario, AnInstancePausedDuringARotationWritesWithTheNewSeed) {
  const auto a = start("a"), b = start("a", "/etc/b");
  b->set_live(false);
  ASSERT_OK(a->key_manager().rotate());
  a->reencrypt();
  ASSERT_TRUE(status(*a).matches_config);
  ASSERT_TRUE(a->put("secrets"));
  b->checkpoint();
  EXPECT_TRUE(b->put("secrets"));
  EXPECT_EQ(restore("a"), "");
}

TEST_F(KeyScenario, AFileCanBeRolledBackEvenAfterARotation) {
  const auto a = start("a");
  ASSERT_TRUE(reload(*a, "ba"));
  EXPECT_THAT(primary(*a), HasSubstr("/b/"));
  ASSERT_OK(a->key_manager().rotate());
  a->reencrypt();
  EXPECT_TRUE(reload(*a, "a"));
  EXPECT_EQ(restore("a"), "");
  EXPECT_THAT(store.keyring(), Not(HasSubstr("aesgcm/b/")));
}

TEST_F(KeyScenario, AKeyIsErasedWhenTheLastLiveInstanceDropsIt) {
  const auto a = start("ab"), b = start("ab", "/etc/b");
  ASSERT_TRUE(reload(*a, "b"));
  EXPECT_THAT(primary(*a), HasSubstr("/a/"));
  EXPECT_EQ(restore("a"), "");
  b->set_live(false);
  ASSERT_TRUE(a->reload());
  EXPECT_THAT(store.keyring(), Not(HasSubstr("aesgcm/a/")));
}

TEST_F(KeyScenario, AnOutageOfTheDatabaseErasesNoKey) {
  const auto a = start("ab"), b = start("a", "/etc/b");
  ASSERT_TRUE(reload(*a, "b"));
  store.query("UPDATE instances SET heartbeat = 0");
  EXPECT_OK(a->key_manager().refresh());
  EXPECT_EQ(restore("a"), "");
}

TEST_F(KeyScenario, AFileThatOpensNothingIsRefusedAndFailsVerify) {
  const auto a = start("X");
  const std::string before = store.keyring();
  for (const char* providers : {"a", "Y", "aY", "-"}) {
    EXPECT_FALSE(reload(*a, providers)) << providers;
    EXPECT_THAT(verify(*a), HasSubstr("kms/vault/key-1"));
    EXPECT_EQ(store.keyring(), before);
  }
}

TEST_F(KeyScenario, AKeyThatCannotDecryptNeverReplacesOneThatCan) {
  const auto a = start("a");
  store.kms.at("/x").failing = "Decrypt";
  reload(*a, "Xa");
  EXPECT_THAT(primary(*a), HasSubstr("/a/"));
  EXPECT_THAT(status(*a).warning, HasSubstr("Decrypt"));
  store.kms.at("/x").failing = "";
  a->reload();
  EXPECT_EQ(primary(*a), "kms/vault/key-1");
  store.kms.at("/x").lost["key-1"];
  EXPECT_FALSE(reload(*a, "X"));
  EXPECT_EQ(restore("a"), "");
}

TEST_F(KeyScenario, APluginCanMoveToAnotherSocket) {
  const auto a = start("X");
  store.kms.at("/y") = store.kms.at("/x");
  store.kms.at("/x").unreachable = true;
  EXPECT_TRUE(reload(*a, "Y"));
  EXPECT_EQ(verify(*a), "");
  EXPECT_THAT(store.keyring(), Not(HasSubstr("\"/x\"")));
}

TEST_F(KeyScenario, VerifyUsesNoCacheAndReadsTheLog) {
  const auto a = start("X");
  EXPECT_EQ(a->key_manager().verify().value().scan_result.by_seed.begin()->second.values, 2);
  store.kms.at("/x").failing = "Decrypt";
  EXPECT_THAT(verify(*a), HasSubstr("Decrypt"));
  store.kms.at("/x").failing = "";
  store.query("UPDATE log SET counter = counter + 100");
  EXPECT_THAT(verify(*a), HasSubstr("log batch 2"));
}

TEST_F(KeyScenario, ARotationIgnoresTheWallClock) {
  const auto a = start("a");
  const crypt::SeedId before = a->key_manager().keys()->seed_for("/registry/secrets/a");
  store.clock.advance(-std::chrono::minutes(30));
  ASSERT_OK(a->key_manager().rotate());
  EXPECT_FALSE(start("a", "/etc/b")->key_manager().keys()->writes_with(before));
}

TEST_F(KeyScenario, WhatAnAbortedDecryptionLeftIsEncryptedAgain) {
  const auto a = start("a-");
  ASSERT_TRUE(reload(*a, "-a"));
  a->reencrypt(1);
  ASSERT_TRUE(reload(*a, "a"));
  EXPECT_EQ(status(*a).scan_result.exposed, 1);
  EXPECT_FALSE(status(*a).matches_config);
  a->reencrypt();
  EXPECT_TRUE(status(*a).matches_config);
  EXPECT_THAT(store.raw_data(), Not(HasSubstr("<secrets")));
}

TEST_F(KeyScenario, OnlyIdentityFirstDecrypts) {
  const auto a = start("a");
  for (const std::string& rest : {std::string(), encryption_entry("-", "'*.*'")}) {
    write_file(store.disk, "/etc/a", encryption_file("a", "passwords") + rest);
    ASSERT_TRUE(a->reload());
    ASSERT_TRUE(a->put("secrets"));
    a->reencrypt();
    EXPECT_THAT(store.raw_data(), Not(HasSubstr("<secrets")));
    EXPECT_THAT(status(*a).warning, HasSubstr("/registry/secrets/"));
  }
  ASSERT_TRUE(reload(*a, "-a"));
  a->reencrypt();
  EXPECT_EQ(restore("-"), "") << "the wrong name holds no data and needs no key";
}

TEST_F(KeyScenario, PlantedPlaintextIsRefusedUnlessIdentityIsListed) {
  const auto a = start("a");
  plant_plaintext();
  EXPECT_FALSE(status(*a).matches_config);
  EXPECT_THAT(verify(*a), HasSubstr("stored in plaintext"));
  ASSERT_OK(a->key_manager().rotate());
  a->reencrypt();
  EXPECT_THAT(restore("a"), HasSubstr("stored in plaintext"));
  ASSERT_TRUE(reload(*a, "a-"));
  a->reencrypt();
  EXPECT_EQ(restore("a"), "");
}

TEST_F(KeyScenario, StatusSaysWhatReencryptionWaitsFor) {
  const auto a = start("a");
  const auto reason_after = [&](uint64_t rounds) {
    a->reencrypt(rounds);
    return status(*a).pending_reason;
  };
  EXPECT_EQ(reason_after(1), "");
  ASSERT_OK(a->key_manager().rotate());
  EXPECT_THAT(reason_after(0), HasSubstr("about to start"));
  a->reencryption().observe_instances({"b", "c"});
  EXPECT_THAT(reason_after(12), HasSubstr("instance b does not write with the same keys"));
  a->reencryption().observe_instances({std::nullopt, "c"});
  EXPECT_THAT(reason_after(12), HasSubstr("instance c does the re-encryption"));
  a->reencryption().observe_instances({});
  EXPECT_THAT(reason_after(1), HasSubstr("values are being rewritten"));
  EXPECT_THAT(reason_after(1), HasSubstr("the log has to be truncated"));
  a->reencryption().report_failure("checkpoint", {sql::kNoWrites, "disk is full"});
  EXPECT_THAT(reason_after(0), HasSubstr("(checkpoint): disk is full"));
  store.faults.reader_holds_wal = true;
  EXPECT_THAT(reason_after(12), HasSubstr("a long read transaction"));
  store.faults.reader_holds_wal = false;
  EXPECT_EQ(reason_after(12), "");

  plant_plaintext();
  EXPECT_THAT(reason_after(0), HasSubstr("plaintext was stored"));
  write_file(store.disk, "/etc/a", encryption_file("b"));
  EXPECT_THAT(reason_after(0), HasSubstr("is not loaded yet"));
  EXPECT_FALSE(a->reload());
  EXPECT_THAT(reason_after(0), HasSubstr("could not be applied"));
}

TEST_F(KeyScenario, PlaintextAdmittedAtALoadIsEncrypted) {
  const auto a = start("a-");
  plant_plaintext();
  const auto loader = sql::Loader::open(*store.session, a->key_manager().keys()).value();
  loader->rows(backends::Bucket::kKey, [](std::string_view, std::string_view) { return true; });
  ASSERT_OK(loader->failure());
  a->key_manager().poll();
  a->reencrypt();
  EXPECT_TRUE(status(*a).matches_config);
  EXPECT_EQ(restore("a"), "");
}

TEST_F(KeyScenario, AnUpgradeEncryptsLeftoverPlaintext) {
  start("a");
  downgrade();
  plant_plaintext();
  ModelInstance a(store, "/etc/a");
  ASSERT_EQ(a.start(), "");
  EXPECT_EQ(restore("a"), "");
  EXPECT_EQ(status(a).scan_result.exposed, 1);
  a.reencrypt();
  EXPECT_TRUE(status(a).matches_config);
  EXPECT_THAT(store.raw_data(), Not(HasSubstr("<secrets")));
}

TEST_F(KeyScenario, AMisspeltNameWithIdentityFirstDecryptsNothing) {
  const auto a = start("a");
  write_file(store.disk, "/etc/a", encryption_file("-a", "secret"));
  a->reload();
  EXPECT_TRUE(a->put("secrets"));
  a->checkpoint();
  a->reencrypt();
  EXPECT_THAT(store.raw_data(), Not(HasSubstr("<secrets")));
}

TEST_F(KeyScenario, AnUpgradeWithAMisspeltFileDecryptsNothing) {
  start("a");
  downgrade();
  write_file(store.disk, "/etc/a", encryption_file("a", "secret"));
  ModelInstance a(store, "/etc/a");
  ASSERT_EQ(a.start(), "");
  a.reencrypt();
  EXPECT_TRUE(status(a).matches_config);
  EXPECT_THAT(store.raw_data(), Not(HasSubstr("<secrets")));
}

TEST_F(KeyScenario, TheRowOfAStoppedInstanceDoesNotDelayAnUpgrade) {
  start("a");
  downgrade();
  store.query("INSERT INTO instances VALUES (99, 'old', '', '', 0, '{\"reads\":[]}', 0, 0, 99)");
  const auto a = start("ba");
  EXPECT_THAT(store.query("SELECT book FROM seeds"), HasSubstr("\"format\": 2"));
  EXPECT_EQ(restore("b"), "");
  plant_plaintext();
  EXPECT_THAT(verify(*a), HasSubstr("stored in plaintext"));
}

}  // namespace
}  // namespace keelson::tests
