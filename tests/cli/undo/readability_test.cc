// Which evidence shows that kube-apiserver can read a value of the past.
#include "cli/undo/plan/readability.h"

#include <gtest/gtest.h>

namespace keelson::undo {
namespace {

constexpr ResourceSample kNoObjects, kSameKey{true, true, true}, kOtherKey{true, false, true},
    kAllRejected{true, true, false};

Readability judge_alone(Encryption encryption, ResourceSample live) {
  return judge_readability({.encryption = encryption, .live = live});
}

Readability judge_with_configuration(Encryption encryption, ResourceSample live) {
  return judge_readability({.encryption = encryption, .has_configuration = true, .live = live});
}

// A Secret was written under a key that a new one of the same name had replaced, and every list of
// Secrets failed.
TEST(ReadabilityTest, TheNameOfAKeyProvesNothing) {
  EXPECT_EQ(judge_alone(Encryption::kLocalKey, kSameKey), Readability::kKeyUnchecked);
  EXPECT_EQ(judge_alone(Encryption::kLocalKey, kNoObjects), Readability::kKeyUnchecked);
  EXPECT_EQ(judge_alone(Encryption::kLocalKey, kOtherKey), Readability::kRejected);
  EXPECT_EQ(judge_with_configuration(Encryption::kKmsWithoutId, kSameKey),
            Readability::kKmsKeyUnchecked);
}

TEST(ReadabilityTest, AConfigurationCountsUnlessItFitsNoLiveObject) {
  EXPECT_EQ(judge_with_configuration(Encryption::kLocalKey, kOtherKey), Readability::kReadable);
  EXPECT_EQ(judge_with_configuration(Encryption::kLocalKey, kNoObjects), Readability::kReadable);
  EXPECT_EQ(judge_with_configuration(Encryption::kLocalKey, kAllRejected),
            Readability::kOtherConfiguration);
}

TEST(ReadabilityTest, AKmsKeyMustBeInUse) {
  EXPECT_EQ(judge_alone(Encryption::kKmsWithId, kSameKey), Readability::kReadable);
  EXPECT_EQ(judge_with_configuration(Encryption::kKmsWithId, kOtherKey),
            Readability::kKmsKeyUnchecked);
}

TEST(ReadabilityTest, PlaintextIsReadableUntilAllOthersAreEncrypted) {
  EXPECT_EQ(judge_alone(Encryption::kNone, kSameKey), Readability::kReadable);
  EXPECT_EQ(judge_alone(Encryption::kNone, kNoObjects), Readability::kReadable);
  EXPECT_EQ(judge_alone(Encryption::kNone, kOtherKey), Readability::kRejected);
}

TEST(ReadabilityTest, TheOperatorCannotOverruleTheConfiguration) {
  ReadabilityEvidence evidence{.encryption = Encryption::kKmsWithId, .operator_confirms_key = true};
  EXPECT_EQ(judge_readability(evidence), Readability::kReadable);
  evidence.has_configuration = evidence.configuration_rejects = true;
  EXPECT_EQ(judge_readability(evidence), Readability::kRejected);
}

}  // namespace
}  // namespace keelson::undo
