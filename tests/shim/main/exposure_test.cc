// What other users of the machine can get from the process.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <fstream>
#include <sstream>

#include "tests/shim/main/child.h"
#include "tests/support/eventually.h"
#include "tests/support/silent_port.h"

namespace keelson::main {
namespace {

using testing::HasSubstr;

ChildOptions memory_server(const std::string& flag) {
  return {{"--backend=memory", "--listen-client-urls=http://127.0.0.1:0",
           "--advertise-client-urls=http://127.0.0.1:0", flag},
          {},
          make_folder()};
}

std::string listed_arguments(const Child& child) {
  std::ostringstream text;
  text << std::ifstream("/proc/" + std::to_string(child.pid()) + "/cmdline").rdbuf();
  return text.str();
}

rlimit core_limit(const Child& child) {
  rlimit limit = {};
  EXPECT_EQ(prlimit(child.pid(), RLIMIT_CORE, nullptr, &limit), 0);
  return limit;
}

// The permissions of a socket that is made under a umask of 0.
mode_t socket_mode(const std::vector<std::string>& arguments, const std::string& path) {
  const mode_t before = umask(0);
  Child child({arguments, {}, make_folder()});
  umask(before);
  EXPECT_NE(child.wait_line("serving client traffic"), "") << child.err();
  struct stat file = {};
  EXPECT_EQ(stat(path.c_str(), &file), 0);
  return file.st_mode & 0777;
}

// The log masked a password that the process list showed.
TEST(Exposure, TheProcessListHasNoPassword) {
  Child server(memory_server("--discovery-password=hush"));
  ASSERT_NE(server.wait_line("serving client traffic"), "") << server.err();
  EXPECT_THAT(listed_arguments(server), HasSubstr("--discovery-password=****"));
  EXPECT_THAT(listed_arguments(server), HasSubstr("--listen-client-urls=http://127.0.0.1:0"));

  const tests::SilentPort database;
  Child command({{"migrate", "--from=postgres://u:hush@" + database.address() + "/k", "--to",
                  "sqlite:copy", "--user", "root:hush"},
                 {},
                 make_folder()});
  ASSERT_TRUE(tests::eventually(
      [&] { return listed_arguments(command).find("://u:****@") != std::string::npos; }));
  EXPECT_TRUE(tests::eventually(
      [&] { return listed_arguments(command).find("hush") == std::string::npos; }));
}

// A crash wrote all values to a core file.
TEST(Exposure, ACoreFileTakesAFlag) {
  Child plain(memory_server("--name=a")), debugged(memory_server("--enable-core-dumps"));
  ASSERT_NE(plain.wait_line("serving client traffic"), "") << plain.err();
  ASSERT_NE(debugged.wait_line("serving client traffic"), "") << debugged.err();
  EXPECT_EQ(core_limit(plain).rlim_cur, std::min<rlim_t>(1, core_limit(plain).rlim_max));
  EXPECT_EQ(core_limit(debugged).rlim_cur, core_limit(debugged).rlim_max);
}

// kine's socket followed the umask, although its mode is all that protects the store.
TEST(Exposure, SocketsArePrivateUnlessEtcdsFlagNamesThem) {
  const std::string path = make_folder() + "/s", url = "unix://" + path;
  EXPECT_EQ(socket_mode({"--endpoint=memory://", "--listen-address=" + url}, path), 0600u);
  EXPECT_EQ(socket_mode({"--endpoint=memory://", "--listen-address=" + url + "2",
                         "--listen-console-urls=" + url},
                        path),
            0600u);
  EXPECT_EQ(socket_mode({"--backend=memory", "--listen-client-urls=" + url,
                         "--advertise-client-urls=" + url},
                        path),
            0777u);
}

}  // namespace
}  // namespace keelson::main
