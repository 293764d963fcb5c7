// What releases have taken on the command line of `keelson migrate` goes on working. Rows are
// added, never changed or removed.
#include <gtest/gtest.h>

#include "cli/commands/migrate_flags.h"
#include "tests/cli/commands/parse.h"

namespace keelson::cli {
namespace {

std::string parse_released(const std::vector<std::string>& arguments) {
  MigrateFlags flags;
  return parse_arguments(
      migrate_command(), parse_migrate_flags, arguments,
      [](const std::string&) { return std::string(); }, flags);
}

TEST(ReleasedMigrate, Flags) {
  const std::vector<std::string> cases[] = {
      {"--skip-hash-check"},
      {"--skip-hash-check=true"},
      {"--backend-schema=other"},
      {"--backend-schema", "other"},
      {"--bump-revision=1000000000"},
      {"--bump-revision=1000000000", "--mark-compacted"},
      {"--name=m1"},
      {"--initial-advertise-peer-urls=http://10.0.0.1:2380,https://10.0.0.2:2380"},
      {"--initial-cluster-token=etcd-k8s"},
      {"--cacert=/ca.crt"},
      {"--cert=/c.crt", "--key=/c.key"},
      {"--to-cacert=/ca.crt"},
      {"--to-cert=/c.crt", "--to-key=/c.key"},
      {"--help"},
      {"-h"},
  };
  for (std::vector<std::string> arguments : cases) {
    const std::string shown = arguments.front();
    arguments.insert(arguments.end(), {"--from=snapshot:/s", "--to=native:/d"});
    EXPECT_EQ(parse_released(arguments), "") << shown;
  }
}

TEST(ReleasedMigrate, Stores) {
  for (const char* from :
       {"snapshot:/s.db", "native:/d", "sqlite:/f", "postgres:postgres://u:p@h/d", "kine-sqlite:/k",
        "kine-postgres:postgres://u:p@h/k", "etcd:https://h:2379", "etcd:http://h:2379",
        "sqlite:///f", "postgres://u:p@h/d", "kine-sqlite:///k", "kine-postgres://u:p@h/k"}) {
    EXPECT_EQ(parse_released({std::string("--from=") + from, "--to=native:/new"}), "") << from;
  }
  for (const char* to : {"native:/new", "sqlite:/new", "postgres:postgres://u:p@h/new"}) {
    EXPECT_EQ(parse_released({"--from=snapshot:/s.db", std::string("--to=") + to}), "") << to;
  }
  EXPECT_EQ(parse_released({"--from=etcd:https://a:2379", "--to=etcd:https://b:2379", "--live"}),
            "");
  EXPECT_EQ(parse_released({"--from=kine-sqlite:/k", "--to=etcd:https://b:2379", "--live"}), "");
  EXPECT_EQ(parse_released({"--from=kine-sqlite:/k", "--to=sqlite:/new", "--while-in-use"}), "");
}

}  // namespace
}  // namespace keelson::cli
