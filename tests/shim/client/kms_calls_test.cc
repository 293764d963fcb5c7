// Calls to a plugin that says nothing; compat/encryption has those that answer.
#include "shim/client/kms_calls.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <thread>

#include "shim/os/system.h"

namespace keelson::main {
namespace {

using Kind = crypt::KmsEnd::Kind;

TEST(KmsCalls, TheirEndIsNotWaitedFor) {
  crypt::Provider plugin;
  plugin.timeout = std::chrono::seconds(30);
  plugin.socket = "@keelson-kms-test-" + std::to_string(getpid());
  const os::SystemClock clock;
  KmsCalls calls(clock);
  std::string answer;
  const crypt::KmsEnd nobody = calls.call(plugin, "Status", "", answer);
  EXPECT_EQ(nobody.kind, Kind::kLost);
  EXPECT_EQ(nobody.text, "cannot connect to " + plugin.socket + ": Connection refused");

  sockaddr_un at{};
  at.sun_family = AF_UNIX;
  plugin.socket.copy(at.sun_path + 1, sizeof at.sun_path - 1, 1);
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const size_t size = offsetof(sockaddr_un, sun_path) + plugin.socket.size();
  ASSERT_EQ(bind(fd, reinterpret_cast<sockaddr*>(&at), static_cast<socklen_t>(size)), 0);
  ASSERT_EQ(listen(fd, 1), 0);
  const base::MonotonicTime begun = clock.now();
  std::thread other([&] {
    char byte = 0;
    const int client = accept(fd, nullptr, nullptr);
    EXPECT_EQ(recv(client, &byte, 1, 0), 1) << "the call is under way";
    calls.shut();
    close(client);
  });
  EXPECT_EQ(calls.call(plugin, "Status", "", answer).kind, Kind::kLost);
  other.join();
  EXPECT_EQ(calls.call(plugin, "Status", "", answer).kind, Kind::kLost) << "nor a later one";
  EXPECT_LT(clock.now() - begun, std::chrono::seconds(20));
  close(fd);
}

}  // namespace
}  // namespace keelson::main
