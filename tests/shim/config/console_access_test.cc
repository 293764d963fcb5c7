// A console on loopback showed keys and values to local users whom the client port kept out.
#include <gmock/gmock.h>

#include "tests/shim/config/run.h"

namespace keelson::config {
namespace {

using testing::HasSubstr;

constexpr char kPlain[] = "http://127.0.0.1:2382", kTls[] = "https://127.0.0.1:2382";

Outcome with_console(const std::string& console, const std::string& clients,
                     const std::string& ca = "") {
  return run({{"--listen-console-urls=" + console, "--listen-client-urls=" + clients,
               "--advertise-client-urls=" + clients, "--cert-file=/c", "--key-file=/k",
               "--trusted-ca-file=" + ca},
              {},
              ""});
}

TEST(ConsoleAccess, IsNoWiderThanTheClientPort) {
  const auto is_refused = HasSubstr("would admit users whom the client port keeps out");
  EXPECT_THAT(error_of(with_console(kPlain, "https://127.0.0.1:1", "/ca")), is_refused);
  EXPECT_THAT(error_of(with_console(kPlain, "unix:///run/a.sock")), is_refused);
  EXPECT_THAT(error_of(with_console(kTls, "unix:///run/a.sock")), is_refused);
  EXPECT_THAT(error_of(with_console("http://0.0.0.0:2", "http://0.0.0.0:1")),
              HasSubstr("neither on loopback nor https"));
}

TEST(ConsoleAccess, MayBeAsWide) {
  EXPECT_EQ(with_console(kPlain, "http://127.0.0.1:1").exit_code, -1);
  EXPECT_EQ(with_console(kPlain, "https://127.0.0.1:1").exit_code, -1);
  EXPECT_EQ(with_console(kPlain, "https://10.0.0.1:1,http://127.0.0.1:1", "/ca").exit_code, -1);
  EXPECT_EQ(with_console(kTls, "https://127.0.0.1:1", "/ca").exit_code, -1);
  EXPECT_EQ(with_console("unix:///run/b.sock", "https://127.0.0.1:1", "/ca").exit_code, -1);
  EXPECT_EQ(with_console("https://0.0.0.0:2", "https://0.0.0.0:1").exit_code, -1);
}

}  // namespace
}  // namespace keelson::config
