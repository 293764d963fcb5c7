// The choice of the backend: what arrives, and a sentence for every mistake.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/shim/config/run.h"

namespace keelson::config {
namespace {

constexpr const char* kUrl = "postgres://keel:pw@localhost:5432/k";

Outcome with_backend(std::vector<std::string> arguments) {
  return run({std::move(arguments), {}, ""});
}

Outcome postgres(std::vector<std::string> more, const std::string& url = kUrl) {
  more.insert(more.begin(), {"--backend=postgres", "--backend-url=" + url});
  return with_backend(std::move(more));
}

TEST(Backend, PostgresByUri) {
  Outcome outcome = postgres({});
  ASSERT_EQ(outcome.exit_code, -1);
  EXPECT_EQ(outcome.config.backend, base::Backend::kPostgres);
  EXPECT_EQ(outcome.config.sql.url, kUrl);
  EXPECT_EQ(outcome.config.sql.schema, "keelson");
  EXPECT_TRUE(outcome.config.sql.listen);
  EXPECT_EQ(outcome.config.data_dir, "");
  EXPECT_FALSE(has_note(outcome, "'data-dir' was empty; using default"));
}

TEST(Backend, PostgresByKeywords) {
  const std::string text = "host=/run/pg port = 5433 dbname='my db' user=keel password='a\\'b'";
  Outcome outcome = postgres(
      {"--backend-schema=_two", "--backend-max-connections=4", "--backend-listen=false"}, text);
  ASSERT_EQ(outcome.exit_code, -1) << error_of(outcome);
  EXPECT_EQ(outcome.config.sql.url, text);
  EXPECT_EQ(outcome.config.sql.schema, "_two");
  EXPECT_FALSE(outcome.config.sql.listen);
}

TEST(Backend, VariablesAndFile) {
  Outcome outcome = run({{}, {{"ETCD_BACKEND", "postgres"}, {"ETCD_BACKEND_URL", kUrl}}, ""});
  EXPECT_EQ(outcome.config.sql.url, kUrl);
  outcome = from_file(
      "backend: postgres\nbackend-url: postgres://h/d\nbackend-schema: s\nbackend-listen: false\n"
      "backend-max-connections: 9\nbackend-ca-file: /ca\n");
  ASSERT_EQ(outcome.exit_code, -1) << error_of(outcome);
  EXPECT_EQ(outcome.config.sql.url, "dbname='d' host='h' sslmode='verify-full' sslrootcert='/ca'");
  EXPECT_EQ(outcome.config.sql.schema, "s");
  EXPECT_FALSE(outcome.config.sql.listen);
}

TEST(Backend, TlsFilesJoinTheAddress) {
  EXPECT_EQ(postgres({"--backend-ca-file=/c'a"}, "postgres://h?sslmode=verify-ca").config.sql.url,
            "host='h' sslmode='verify-ca' sslrootcert='/c\\'a'");
  EXPECT_EQ(postgres({"--backend-cert-file=/c", "--backend-key-file=/k"}, "host=h sslrootcert=/ca")
                .config.sql.url,
            "host='h' sslcert='/c' sslkey='/k' sslmode='verify-full' sslrootcert='/ca'");
  const base::MysqlDsn dsn =
      with_backend({"--endpoint=mysql://", "--cert-file=/c", "--key-file=/k"}).config.sql.mysql;
  EXPECT_EQ(dsn.servers.at(0).name() + dsn.cert_file + dsn.key_file, "127.0.0.1:3306/c/k");
}

TEST(Backend, Sqlite) {
  Outcome outcome = with_backend({"--backend=sqlite", "--data-dir=/d"});
  ASSERT_EQ(outcome.exit_code, -1);
  EXPECT_EQ(outcome.config.sql.url, "/d/keelson.sqlite");
  outcome = with_backend({"--backend=sqlite", "--name=n"});
  EXPECT_EQ(outcome.config.data_dir, "n.etcd");
  EXPECT_EQ(outcome.config.sql.url, "n.etcd/keelson.sqlite");
  outcome = with_backend({"--backend=sqlite", "--backend-url=sqlite:///var/k.db"});
  EXPECT_EQ(outcome.config.sql.url, "/var/k.db");
  outcome = with_backend({"--backend=sqlite", "--backend-url=sqlite://db/k.db"});
  EXPECT_EQ(outcome.config.sql.url, "db/k.db");
  outcome = with_backend({"--backend=sqlite", "--backend-url=sqlite://file:/k%20.db?mode=rwc"});
  EXPECT_EQ(outcome.config.sql.url, "/k .db");
  EXPECT_TRUE(has_note(outcome, "ignoring SQLite parameters in --backend-url", "mode=rwc"));
}

TEST(Backend, SentencesOfWrongAddresses) {
  const std::string sqlite =
      "with --backend=sqlite, --backend-url must have the form sqlite:///path/to/file";
  const std::pair<std::vector<std::string>, std::string> cases[] = {
      {{"--backend=postgres"},
       "--backend=postgres requires --backend-url=postgres://user:password@host:port/database"},
      {{"--backend=postgres", "--backend-url=mysql://h/d"},
       "--backend-url starts with mysql://, but --backend=postgres requires postgres://"},
      {{"--backend=postgres", "--backend-url=sqlite:///f"},
       "--backend-url starts with sqlite://, but --backend=postgres requires postgres://"},
      {{"--backend=postgres", "--backend-url=db.example.com"},
       "cannot parse --backend-url: expected a postgres:// URI or keyword=value pairs (host=... "
       "port=... dbname=...)"},
      {{"--backend=postgres", "--backend-url=host='a"},
       "cannot parse --backend-url: a quoted value has no closing quote"},
      {{"--backend=postgres", "--backend-url=postgres://h/d?sslmode"},
       "cannot parse --backend-url: each URI query parameter must be name=value"},
      {{"--backend=postgres", "--backend-url=postgres://h/d?sslmode=%zz"},
       "cannot parse --backend-url: invalid percent-encoding in the URI; write % as %25"},
      {{"--backend=sqlite", "--backend-url=/f"}, sqlite},
      {{"--backend=sqlite", "--backend-url=sqlite:///d/"}, sqlite},
      {{"--backend=sqlite", "--backend-url=sqlite://:memory:"}, sqlite},
      {{"--backend=sqlite", "--backend-url=postgres://h/d"}, sqlite},
      {{"--backend-url=postgres://h/d"},
       "--backend-url requires --backend=postgres, mysql or sqlite, but the backend is native"},
  };
  for (const auto& [arguments, error] : cases) EXPECT_EQ(error_of(with_backend(arguments)), error);
  EXPECT_EQ(with_backend({"--backend=oracle"}).exit_code, 2);
}

TEST(Backend, FlagsOfPostgresAreRefusedElsewhere) {
  for (const char* flag :
       {"schema=x", "max-connections=5", "ca-file=x", "cert-file=x", "key-file=x", "listen=true"}) {
    std::string text = std::string("--backend-") + flag;
    for (const char* backend : {"native", "sqlite", "memory"}) {
      EXPECT_EQ(error_of(with_backend({std::string("--backend=") + backend, text})),
                text.substr(0, text.find('=')) + " requires --backend=postgres" +
                    (text.ends_with("listen=true") ? "" : " or mysql") + ", but the backend is " +
                    backend);
    }
  }
}

TEST(Backend, SentencesOfPostgresFlags) {
  const std::string name =
      " must consist of 1 to 63 lower-case letters, digits and underscores, and must not start "
      "with a digit";
  for (const std::string bad : {"", "Keel", "a-b", "1a", "a;b", "a\"b"}) {
    std::string shown = bad == "a\"b" ? "a\\\"b" : bad;
    EXPECT_EQ(error_of(postgres({"--backend-schema=" + bad})),
              "--backend-schema=\"" + shown + "\"" + name);
  }
  EXPECT_THAT(error_of(postgres({"--backend-schema=" + std::string(64, 'a')})),
              testing::HasSubstr(name));
  EXPECT_EQ(postgres({"--backend-schema=" + std::string(63, 'a')}).exit_code, -1);
  EXPECT_EQ(error_of(postgres({"--backend-schema=pg_x"})),
            "--backend-schema=\"pg_x\" is invalid: PostgreSQL reserves the prefix pg_");
  for (const char* count : {"0", "3", "1001"}) {
    EXPECT_EQ(error_of(postgres({std::string("--backend-max-connections=") + count})),
              std::string("--backend-max-connections=") + count +
                  " must be between 4 and 1000: log writes, log reads, read barriers and "
                  "checkpoints each need a connection");
  }
  const std::string clear =
      " in --backend-url may send data unencrypted; with --backend-ca-file or --backend-cert-file "
      "it must be require, verify-ca or verify-full";
  for (const std::string mode : {"disable", "allow", "prefer"}) {
    EXPECT_EQ(error_of(postgres({"--backend-ca-file=c"}, "postgres://h/d?sslmode=" + mode)),
              "sslmode=" + mode + clear);
  }
  EXPECT_EQ(error_of(postgres({"--backend-ca-file=c"}, "host=h sslrootcert=x")),
            "--backend-ca-file and sslrootcert in --backend-url conflict; set only one");
  for (const char* flag : {"--backend-cert-file=c", "--backend-key-file=k"}) {
    EXPECT_EQ(error_of(postgres({flag, "--backend-ca-file=x"})),
              "--backend-cert-file and --backend-key-file must be set together");
  }
  EXPECT_EQ(error_of(postgres({"--backend-cert-file=c", "--backend-key-file=k"})),
            "--backend-cert-file requires --backend-ca-file to verify the database server, or an "
            "explicit sslmode in "
            "--backend-url");
}

// The log said that the flag had no effect on MySQL, where it turns off the durability check.
TEST(Backend, UnsafeNoFsyncWarnsOnMysql) {
  const Outcome outcome =
      with_backend({"--backend=mysql", "--backend-url=mysql://u@h/d", "--unsafe-no-fsync"});
  EXPECT_THAT(outcome.notes,
              testing::Contains(testing::Field(&Note::message, testing::StartsWith("UNSAFE"))));
}

}  // namespace
}  // namespace keelson::config
