// What the command line of `keelson migrate` gives, and what it says to mistakes.

#include "cli/commands/migrate_flags.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "cli/commands/manual.h"
#include "tests/cli/commands/parse.h"

namespace keelson::cli {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::StartsWith;

struct Outcome {
  std::string error;
  MigrateFlags flags;
};

Outcome parse(const std::vector<std::string>& arguments,
              const std::map<std::string, std::string>& environment = {}) {
  Outcome out;
  out.error = parse_arguments(
      migrate_command(), parse_migrate_flags, arguments,
      [&](const std::string& name) {
        auto at = environment.find(name);
        return at == environment.end() ? "" : at->second;
      },
      out.flags);
  return out;
}

// Behind a source and a destination that suit any other flag.
std::string error_with(std::vector<std::string> more) {
  std::vector<std::string> all = {"--from=snapshot:/s", "--to=native:/d"};
  all.insert(all.end(), more.begin(), more.end());
  return parse(all).error;
}

TEST(MigrateFlags, DefaultsAreThoseOfANewMember) {
  const Outcome outcome = parse({"--from=snapshot:/a/b.db", "--to", "native:/data"});
  ASSERT_EQ(outcome.error, "");
  const migrate::Options& options = outcome.flags.options;
  EXPECT_EQ(options.from, (places::Endpoint{places::Kind::kSnapshot, "/a/b.db"}));
  EXPECT_EQ(options.to, (places::Endpoint{places::Kind::kNative, "/data"}));
  EXPECT_FALSE(options.skip_hash_check);
  EXPECT_TRUE(options.bump_by_clock);
  EXPECT_TRUE(options.mark_compacted);
  EXPECT_FALSE(options.decrypt);
  EXPECT_EQ(options.postgres_schema, "keelson");
  EXPECT_EQ(options.member.name, "default");
  EXPECT_THAT(options.member.peer_urls, ElementsAre("http://localhost:2380"));
  EXPECT_EQ(options.member.cluster_token, "etcd-cluster");
  EXPECT_EQ(outcome.flags.source_client.tls.ca_file + outcome.flags.source_client.tls.cert_file,
            "");
}

TEST(MigrateFlags, OnlyARestoredSnapshotIsBumpedByDefault) {
  for (const Outcome& outcome :
       {parse({"--from=native:/a", "--to=sqlite:/b"}),
        parse({"--from=snapshot:/a", "--to=snapshot:/b"}),
        parse({"--from=snapshot:/a", "--to=native:/b", "--bump-revision=0"})}) {
    ASSERT_EQ(outcome.error, "");
    EXPECT_FALSE(outcome.flags.options.bump_by_clock);
    EXPECT_FALSE(outcome.flags.options.mark_compacted);
    EXPECT_EQ(outcome.flags.options.bump_revision, 0);
  }
}

TEST(MigrateFlags, EveryFlagIsTaken) {
  const Outcome outcome =
      parse({"--from=etcd:https://h:2379", "-to=sqlite:/f", "--skip-hash-check", "--bump-revision",
             "1000000000", "--mark-compacted=true", "--backend-schema=two", "--name=m1",
             "--initial-advertise-peer-urls=http://a:1,http://b:2", "--initial-cluster-token", "tk",
             "--cacert=/ca", "--cert=/c", "--key=/k"});
  ASSERT_EQ(outcome.error, "");
  const migrate::Options& options = outcome.flags.options;
  EXPECT_EQ(options.from, (places::Endpoint{places::Kind::kEtcd, "https://h:2379"}));
  EXPECT_EQ(options.to, (places::Endpoint{places::Kind::kSqlite, "/f"}));
  EXPECT_TRUE(options.skip_hash_check);
  EXPECT_TRUE(options.mark_compacted);
  EXPECT_EQ(options.bump_revision, 1'000'000'000);
  EXPECT_EQ(options.postgres_schema, "two");
  EXPECT_EQ(options.member.name, "m1");
  EXPECT_THAT(options.member.peer_urls, ElementsAre("http://a:1", "http://b:2"));
  EXPECT_EQ(options.member.cluster_token, "tk");
  EXPECT_EQ(outcome.flags.source_client.tls.ca_file, "/ca");
  EXPECT_EQ(outcome.flags.source_client.tls.cert_file, "/c");
  EXPECT_EQ(outcome.flags.source_client.tls.key_file, "/k");
}

TEST(MigrateFlags, ASwitchCanBeTurnedOffAndTheLastOneCounts) {
  const Outcome outcome = parse({"--from=snapshot:/s", "--to=native:/d", "--skip-hash-check",
                                 "--skip-hash-check=false", "--name=a", "--name=b"});
  ASSERT_EQ(outcome.error, "");
  EXPECT_FALSE(outcome.flags.options.skip_hash_check);
  EXPECT_EQ(outcome.flags.options.member.name, "b");
}

TEST(MigrateFlags, UrlsMayStandInTheEnvironment) {
  const std::map<std::string, std::string> environment = {
      {"KEELSON_MIGRATE_FROM", "kine-postgres://u:secret@h/k"},
      {"KEELSON_MIGRATE_TO", "postgres://u:secret@h/d"}};
  Outcome outcome = parse({}, environment);
  ASSERT_EQ(outcome.error, "");
  EXPECT_EQ(outcome.flags.options.from,
            (places::Endpoint{places::Kind::kKinePostgres, "postgres://u:secret@h/k"}));
  EXPECT_EQ(outcome.flags.options.to,
            (places::Endpoint{places::Kind::kPostgres, "postgres://u:secret@h/d?sslmode=require"}));
  outcome = parse({"--from=snapshot:/s"}, environment);
  ASSERT_EQ(outcome.error, "");
  EXPECT_EQ(outcome.flags.options.from.kind, places::Kind::kSnapshot) << "the flag comes first";
}

// kine looks for "kubernetes" where its URL names no database, and never for one in upper case; a
// migration from the same URL looked elsewhere. Parameters of a file were taken for its name.
TEST(MigrateFlags, AnEndpointOfKineLeadsWhereItLeadsKine) {
  const std::pair<const char*, const char*> cases[] = {
      {"kine-postgres://u:p@h:1", "postgres://u:p@h:1/kubernetes"},
      {"kine-postgresql://h/Tenant_1?sslmode=require", "postgres://h/tenant_1?sslmode=require"},
      {"kine-postgres:host=h dbname=D", "host=h dbname=D"},
      {"kine-sqlite://./db/state.db?_journal=WAL&cache=shared", "./db/state.db"},
      {"kine-sqlite:file:/var/state.db?mode=rw", "/var/state.db"},
      {"kine-sqlite://", "./db/state.db"},
      {"kine-litestream:///a?b", "/a"},
      {"sqlite:/a?b", "/a"},
      {"sqlite://file:/a%3Fb?c", "/a?b"},
      {"postgresql://u@db/k", "postgres://u@db/k?sslmode=require"},
      {"postgres:postgres://u@db/k", "postgres://u@db/k?sslmode=require"},
      {"postgres:host=db user=k", "sslmode=require host=db user=k"},
  };
  for (const auto& [given, place] : cases) {
    const Outcome outcome = parse({std::string("--from=") + given, "--to=native:/d"});
    EXPECT_EQ(outcome.error, "") << given;
    EXPECT_EQ(outcome.flags.options.from.place, place);
  }
}

TEST(MigrateFlags, MysqlOnAnotherHostNeedsTlsUnlessItIsKines) {
  const Outcome outcome = parse({"--from=kine-mysql://u@tcp(db)/k", "--to=mysql://u@tcp(db)/k"});
  ASSERT_EQ(outcome.error, "");
  EXPECT_EQ(outcome.flags.options.from.mysql.tls, base::MysqlDsn::Tls::kPreferred);
  EXPECT_EQ(outcome.flags.options.to.mysql.tls, base::MysqlDsn::Tls::kUnverified);
}

TEST(MigrateFlags, StoresThatCannotBeCopiedAreNamed) {
  EXPECT_THAT(error_with({"--from=kine-nats://u:secret@h/k"}),
              StartsWith("--from: nats://... is not supported: Keelson cannot store data in NATS"));
  EXPECT_EQ(error_with({"--to=sqlite://:memory:"}),
            "--to: an in-memory database exists only inside its server");
  for (const char* url : {"--to=sqlite://?_journal=WAL", "--to=sqlite://file:?cache=shared"})
    EXPECT_EQ(error_with({url}), "--to: an SQLite URL with parameters must name a file");
}

TEST(MigrateFlags, TheLogOfADataDirectoryMayLieElsewhere) {
  const Outcome outcome = parse({"--from=native:/a", "--to=snapshot:/s", "--wal-dir=/fast"});
  ASSERT_EQ(outcome.error, "");
  EXPECT_EQ(outcome.flags.options.wal_dir, "/fast");
  EXPECT_EQ(error_with({"--wal-dir=/fast"}), "--wal-dir requires --from=native:DIR");
}

TEST(MigrateFlags, ASealedSourceHasItsServersFlags) {
  Outcome outcome = parse({"--from=native:/a", "--to=snapshot:/s", "--encryption-config=/e"});
  ASSERT_EQ(outcome.error, "");
  EXPECT_EQ(outcome.flags.options.encryption.file, "/e");
  EXPECT_EQ(outcome.flags.options.encryption.storage_prefix, "/registry");
  outcome = parse({"--from=native:/a", "--to=snapshot:/s", "--encryption-prefix", "/kube/"});
  ASSERT_EQ(outcome.error, "");
  EXPECT_EQ(outcome.flags.options.encryption.file, "");
  EXPECT_EQ(outcome.flags.options.encryption.storage_prefix, "/kube/");
}

TEST(MigrateFlags, UsageErrorsNameTheFlag) {
  EXPECT_EQ(parse({}).error, "--from is required");
  EXPECT_EQ(parse({"--from=snapshot:/s"}).error, "--to is required");
  EXPECT_EQ(parse({"--from=snapshot:", "--to=native:/d"}).error,
            "--from: missing path or address after snapshot:");
  EXPECT_EQ(error_with({"more"}), "unexpected argument more");
  EXPECT_EQ(error_with({"--nonsense=1"}), "unknown flag --nonsense");
  EXPECT_EQ(error_with({"--"}), "unknown flag --");
  EXPECT_EQ(error_with({"--name"}), "--name requires a value");
  EXPECT_EQ(error_with({"--skip-hash-check=yes"}), "--skip-hash-check must be true or false");
  EXPECT_EQ(error_with({"--cert=/c"}), "--cert and --key must be set together");
  EXPECT_EQ(error_with({"--key=/k"}), "--cert and --key must be set together");
  EXPECT_EQ(error_with({"--mark-compacted", "--bump-revision=0"}),
            "--mark-compacted requires --bump-revision");
  EXPECT_EQ(error_with({"--name=m\xfcller"}), "--name contains invalid UTF-8");
}

TEST(MigrateFlags, ARevisionIsANumber) {
  for (const std::string text : {"", "-1", "1x", " 1", "0x10"}) {
    EXPECT_EQ(error_with({"--bump-revision=" + text}),
              "--bump-revision must be a non-negative integer, not \"" + text + "\"");
  }
  EXPECT_EQ(error_with({"--bump-revision=99999999999999999999"}),
            "--bump-revision is too large: 99999999999999999999");
  EXPECT_EQ(error_with({"--bump-revision=0"}), "");
}

// A store's address may hold a password.
TEST(MigrateFlags, NoComplaintRepeatsAnAddress) {
  for (const std::string place :
       {"postgre://u:secret@h/d", "mysql:secret", "secret", "u:secret@tcp(h)/d",
        "postgres:u:secret@h/d", "kine-postgres://u:secret/d"}) {
    EXPECT_THAT(parse({"--from=" + place, "--to=native:/d"}).error,
                testing::AllOf(StartsWith("--from: "), testing::Not(HasSubstr("secret"))));
  }
}

TEST(MigrateFlags, NoErrorRepeatsAMisplacedPassword) {
  EXPECT_EQ(error_with({"--user", "root", "secret"}), "unexpected argument after --user");
  EXPECT_EQ(error_with({"--password=", "-secret"}), "unknown flag after --password");
  EXPECT_EQ(error_with({"u:secret@tcp(h)/d"}), "unexpected argument u:***@tcp(h)/d");
  EXPECT_EQ(error_with({"--to u:secret@tcp(h)/d"}), "unknown flag --to ***");
}

// The file was appended to the URL, where it became part of the last parameter.
TEST(MigrateFlags, MysqlIsVerifiedWhateverTheQueryHolds) {
  const Outcome outcome = parse({"--from=kine-mysql://u@h/d?a=b@c", "--to=mysql://u@h/d?a=b@c"},
                                {{"ETCD_BACKEND_CA_FILE", "ca"}});
  for (const places::Endpoint& store : {outcome.flags.options.from, outcome.flags.options.to}) {
    EXPECT_EQ(store.mysql.ca_file, "ca");
    EXPECT_EQ(store.mysql.tls, base::MysqlDsn::Tls::kVerified);
  }
}

TEST(MigrateFlags, EtcdctlVariablesAreDefaultsAndOnlyForServers) {
  const std::map<std::string, std::string> environment = {
      {"ETCDCTL_CACERT", "/ca"}, {"ETCDCTL_CERT", "/c"}, {"ETCDCTL_USER", "root"}};
  Outcome outcome = parse({"--from=snapshot:/s", "--to=native:/d"}, environment);
  EXPECT_EQ(outcome.error, "");
  EXPECT_FALSE(outcome.flags.source_client.prompt);
  outcome = parse({"--from=etcd:a:1", "--to=etcd:b:1", "--live", "--cacert=/own", "--key=/k"},
                  environment);
  EXPECT_TRUE(outcome.flags.source_client.prompt && outcome.flags.same_credentials);
  EXPECT_EQ(outcome.flags.destination_client.tls.ca_file, "/own");
  EXPECT_EQ(outcome.flags.destination_client.tls.cert_file, "/c");
}

TEST(MigrateFlags, TheDestinationCanHaveOtherCredentialsOrNone) {
  std::vector<std::string> arguments = {"--from=etcd:a:1", "--to=etcd:b:1", "--live", "--user=a:b"};
  const MigrateFlags flags = parse(arguments, {{"KEELSON_MIGRATE_TO_USER", "c:d:e"}}).flags;
  EXPECT_FALSE(flags.same_credentials);
  EXPECT_EQ(flags.destination_client.credentials.user, "c");
  EXPECT_EQ(flags.destination_client.credentials.password, "d:e");
  EXPECT_TRUE(parse(arguments).flags.same_credentials);
  arguments.emplace_back("--to-user=");
  EXPECT_FALSE(parse(arguments).flags.same_credentials);
}

TEST(MigrateFlags, HelpNamesEveryKindOfStore) {
  const std::string help = command_help(command_table(), migrate_command());
  EXPECT_THAT(help, StartsWith("Usage: keelson migrate --from STORE --to STORE"));
  for (const char* known :
       {"snapshot:", "native:", "sqlite:", "postgres:", "kine-sqlite:", "kine-postgres:", "etcd:",
        "KEELSON_MIGRATE_FROM", "--bump-revision N", "--mark-compacted", "--cacert FILE",
        "--initial-cluster-token TOKEN", "--help"}) {
    EXPECT_THAT(help, HasSubstr(known));
  }
  for (size_t at = 0, end = 0; at < help.size(); at = end + 1) {
    end = help.find('\n', at);
    ASSERT_NE(end, std::string::npos) << "it ends with a line";
    EXPECT_LE(end - at, 80u) << help.substr(at, end - at);
  }
}

}  // namespace
}  // namespace keelson::cli
