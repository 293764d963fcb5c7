// Who may call Keelson's own administration methods.
#include "shim/rpc/admin_method.h"

#include <gtest/gtest.h>

#include "tests/support/fake_call.h"

namespace keelson::rpc {
namespace {

constexpr std::string_view kAdminPath = "/keelson.Encryption/Status";

TEST(AdminMethod, ALocalOrCertifiedCallerIsAdmitted) {
  const base::Peer peers[] = {{"127.0.0.1:1", false, ""},
                              {"[::1]:1", false, ""},
                              {"/run/keelson.sock", false, ""},
                              {"192.0.2.1:1", true, "admin"}};
  for (const base::Peer& peer : peers) {
    tests::FakeCall call({}, peer);
    EXPECT_TRUE(admit_admin(call, kAdminPath, {})) << peer.address;
    EXPECT_FALSE(call.finished());
  }
}

TEST(AdminMethod, ARemoteCallerWithoutACertificateIsRefused) {
  for (const char* address : {"192.0.2.127:1", "[::10]:1", "[2001:db8::1]:1", ""}) {
    tests::FakeCall call({}, {address, true, ""});
    ASSERT_FALSE(admit_admin(call, kAdminPath, {})) << address;
    const transport::Status status = call.wait();
    EXPECT_EQ(status.code, static_cast<int>(model::Code::kPermissionDenied));
    EXPECT_TRUE(status.message.starts_with("keelson: encryption requests require a client cert"));
  }
}

}  // namespace
}  // namespace keelson::rpc
