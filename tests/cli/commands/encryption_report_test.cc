// The output of `keelson encryption status`.
#include "cli/commands/encryption_report.h"

#include <gtest/gtest.h>

namespace keelson::cli {
namespace {

EncryptionStatusResponse pending_status() {
  EncryptionStatusResponse status;
  auto& seed = *status.add_seeds();
  seed.set_id(UINT64_MAX);
  seed.set_key_name("aesgcm/k");
  seed.set_created_ms(60000);
  seed.set_active(true);
  seed.set_values(1);
  seed.set_value_bytes(2);
  status.set_plaintext_values(4);
  status.set_plaintext_bytes(5);
  status.set_exposed_values(3);
  status.set_revision(6);
  status.set_warning("a\nb");
  status.set_pending_reason("no leader");
  return status;
}

TEST(EncryptionReport, JsonKeepsItsReleasedFields) {
  EXPECT_EQ(status_json(pending_status()),
            R"({"seeds":[{"id":"18446744073709551615","key":"aesgcm/k","made_ms":60000,)"
            R"("writes":true,"values":1,"bytes":2}],"plain":{"values":4,"bytes":5},)"
            R"("revision":6,"conforms":false,"complaint":"a\nb","exposed":3,)"
            R"("enabled":true,"pending_reason":"no leader"})"
            "\n");
}

TEST(EncryptionReport, TableShowsPendingWork) {
  EXPECT_EQ(status_table(pending_status()),
            "KEY        SEED CREATED (UTC)  NEW WRITES       VALUES  BYTES\n"
            "aesgcm/k   1970-01-01 00:01    yes                   1  2\n"
            "plaintext                      other resources       4  5\n\n"
            "Counts are from the last checkpoint (revision 6) and exclude later writes.\n"
            "Stored data does not match the encryption configuration yet.\n"
            "Reason: no leader\n"
            "Plaintext values that should be encrypted: 3\n"
            "Warning: a\\x0ab\n");
}

}  // namespace
}  // namespace keelson::cli
