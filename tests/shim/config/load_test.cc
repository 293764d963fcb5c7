// Flags, environment and file together: values, defaults, refusals, exit codes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "shim/config/config.h"
#include "tests/shim/config/run.h"

namespace keelson::config {
namespace {

using testing::HasSubstr;

TEST(Load, Defaults) {
  Outcome outcome = run({});
  ASSERT_EQ(outcome.exit_code, -1);
  const Config& config = outcome.config;
  EXPECT_EQ(config.name, "default");
  EXPECT_EQ(config.data_dir, "default.etcd");
  EXPECT_EQ(config.backend, base::Backend::kNative);
  EXPECT_EQ(texts_of(config.listen_client), std::vector<std::string>{"http://localhost:2379"});
  EXPECT_EQ(texts_of(config.advertise_peer), std::vector<std::string>{"http://localhost:2380"});
  EXPECT_EQ(config.initial_cluster, "default=http://localhost:2380");
  EXPECT_EQ(config.limits.max_txn_ops, 128u);
  EXPECT_EQ(config.limits.max_message_bytes(), 2u << 20);
  EXPECT_EQ(config.min_lease_ttl_seconds(), 2);
  EXPECT_EQ(config.watch_progress_interval, std::chrono::minutes(10));
  EXPECT_EQ(config.values.duration("grpc-keepalive-interval"), std::chrono::hours(2));
  EXPECT_EQ(config.tls.min_version, "TLS1.2");
  EXPECT_EQ(config.log.outputs, std::vector<std::string>{"default"});
  EXPECT_EQ(config.values.list("cors"), std::vector<std::string>{"*"});
  EXPECT_TRUE(has_note(outcome, "'data-dir' was empty; using default", "default.etcd"));
}

// A limit of 0 was taken at its word, and a server with it refused every call. In etcd 0 means
// none: its gRPC library takes it as the largest number there is.
TEST(Load, NoConcurrentStreamsMeansNoLimit) {
  Outcome outcome = run({{"--max-concurrent-streams=0"}, {}, {}});
  ASSERT_EQ(outcome.exit_code, -1);
  EXPECT_EQ(outcome.config.limits.max_concurrent_streams, UINT32_MAX);
  outcome = run({{"--max-concurrent-streams=1"}, {}, {}});
  EXPECT_EQ(outcome.config.limits.max_concurrent_streams, 1u);
}

// Flag, variable and file for one setting: what counts, and what ends the start.
TEST(Load, Precedence) {
  struct {
    bool flag, variable, file;
    int exit_code;
    std::string name;
  } const cases[] = {{false, false, false, -1, "default"},    {true, false, false, -1, "by-flag"},
                     {false, true, false, -1, "by-variable"}, {true, true, false, 1, ""},
                     {false, false, true, -1, "by-file"},     {true, false, true, -1, "by-file"},
                     {false, true, true, -1, "by-file"},      {true, true, true, -1, "by-file"}};
  for (const auto& c : cases) {
    Case input;
    input.file = "name: by-file\n";
    if (c.flag) input.arguments.push_back("--name=by-flag");
    if (c.file) input.arguments.push_back("--config-file=/config.yaml");
    if (c.variable) input.environment.push_back({"ETCD_NAME", "by-variable"});
    Outcome outcome = run(input);
    EXPECT_EQ(outcome.exit_code, c.exit_code);
    if (c.exit_code < 0) {
      EXPECT_EQ(outcome.config.name, c.name);
    }
    EXPECT_EQ(has_note(outcome, "recognized and used environment variable", "by-variable"),
              c.variable && !c.file && !c.flag);
  }
}

TEST(Load, AVariableThatAFlagShadowsIsFatalEvenWhenEqualOrEmpty) {
  for (const char* value : {"a", ""}) {
    Outcome outcome = run({{"--name=a"}, {{"ETCD_NAME", value}}, ""});
    EXPECT_EQ(outcome.exit_code, 1);
    const Note& note = outcome.notes.back();
    EXPECT_EQ(note.level, base::LogLevel::kFatal);
    EXPECT_EQ(note.message,
              "conflicting environment variable is shadowed by corresponding command-line flag "
              "(either unset environment variable or disable flag))");
    EXPECT_EQ(note.fields[0].second, "ETCD_NAME");
  }
}

TEST(Load, Variables) {
  Outcome outcome = run({{},
                         {{"ETCD_NAME", ""},
                          {"ETCD_MAX_TXN_OPS", "77"},
                          {"ETCD_BACKEND", "memory"},
                          {"ETCD_FOO", "x"},
                          {"ETCD_VERSION", "1"},
                          {"ETCD_UNSUPPORTED_ARCH", "arm"},
                          {"PATH", "/bin"}},
                         ""});
  ASSERT_EQ(outcome.exit_code, -1);
  EXPECT_EQ(outcome.config.name, "default");
  EXPECT_EQ(outcome.config.limits.max_txn_ops, 77u);
  EXPECT_EQ(outcome.config.backend, base::Backend::kMemory);
  EXPECT_TRUE(has_note(outcome, "unrecognized environment variable", "ETCD_FOO=x"));
  EXPECT_TRUE(has_note(outcome, "cannot set special environment variable", "ETCD_VERSION"));
  EXPECT_FALSE(has_note(outcome, "unrecognized environment variable", "ETCD_UNSUPPORTED_ARCH=arm"));
  EXPECT_THAT(error_of(run({{}, {{"ETCD_MAX_TXN_OPS", "zz"}}, ""})),
              HasSubstr("invalid value \"zz\" for ETCD_MAX_TXN_OPS: expected a whole number"));
  EXPECT_EQ(error_of(run({{"--name=a"}, {{"ETCD_CONFIG_FILE", "/nope"}}, ""})),
            "cannot read the configuration file: open /nope: no such file or directory");
}

// What etcd 3.7.4 refuses.
TEST(Load, ChecksOfEtcd) {
  const std::pair<std::vector<std::string>, const char*> cases[] = {
      {{"pos"}, "\"pos\" is not a valid flag or command"},
      {{"--pre-vote", "false"}, "\"false\" is not a valid flag; write --pre-vote=false"},
      {{"--listen-client-urls=http://x:1", "--advertise-client-urls=http://x:1"},
       "expected IP in URL for binding (http://x:1)"},
      {{"--listen-client-urls=http://127.0.0.1:2"},
       "--advertise-client-urls is required when --listen-client-urls is set explicitly"},
      {{"--heartbeat-interval=0"}, "--heartbeat-interval must be >0 (set to 0ms)"},
      {{"--election-timeout=0"}, "--election-timeout must be >0 (set to 0ms)"},
      {{"--election-timeout=100"},
       "--election-timeout[100ms] should be at least as 5 times as --heartbeat-interval[100ms]"},
      // Overflowed when it was counted in nanoseconds, before it was refused.
      {{"--election-timeout=2251799813685249"},
       "--election-timeout[2251799813685249ms] is too long, and should be set less than 50000ms"},
      {{"--election-timeout=60000"},
       "--election-timeout[60000ms] is too long, and should be set less than 50000ms"},
      {{"--auto-compaction-mode=x"}, "unknown --auto-compaction-mode \"x\"; expected periodic"},
      {{"--auto-compaction-mode="}, "unknown --auto-compaction-mode \"\""},
      {{"--feature-gates=LeaseCheckpointPersist=true"},
       "enabling feature gate LeaseCheckpointPersist requires enabling feature gate "
       "LeaseCheckpoint"},
      {{"--log-outputs=default,stderr"}, "--log-outputs cannot combine \"default\""},
      {{"--logger=foo"}, "unknown logger option \"foo\""},
      {{"--log-format=x"}, "unknown log format: x, supported values json, console"},
      {{"--tls-min-version=TLS1.1"},
       "unexpected TLS version \"TLS1.1\" (must be one of: TLS1.2, TLS1.3)"},
      {{"--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2"},
       "min version (TLS1.3) is greater than max version (TLS1.2)"},
      {{"--tls-min-version=TLS1.3", "--cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"},
       "cipher suites cannot be configured when only TLS1.3 is enabled"},
      {{"--discovery-token=x"}, "both --discovery-token and --discovery-endpoints must be set"},
      {{"--discovery-token=x", "--discovery-endpoints=a:1,"},
       "--discovery-endpoints must not contain empty endpoints"},
      {{"--discovery-srv=example.com", "--initial-cluster=default=http://localhost:2380"},
       "multiple discovery or bootstrap flags are set. Choose one of \"initial-cluster\", "
       "\"discovery-endpoints\" or \"discovery-srv\""},
      {{"--discovery-srv=example.com", "--backend=memory"},
       "--discovery-* flags require --backend=native; other backends do not form Raft clusters"},
      {{"--discovery-fallback=proxy"},
       "v2 proxy is deprecated, and --discovery-fallback can't be configured as \"proxy\""},
      {{"--compact-hash-check-time=0s"}, "--compact-hash-check-time must be >0 (set to 0s)"},
      {{"--enable-log-rotation"},
       "--log-outputs requires a single file path when --enable-log-rotation is set"},
      {{"--advertise-client-urls=http://:1234"},
       "--advertise-client-urls \"http://:1234\" must be in the format \"host:port\", "
       "\"unix:/path/to/socket\" or \"unixs:/path/to/socket\" (unexpected empty host "
       "(http://:1234))"},
      {{"--initial-advertise-peer-urls=http://:1"},
       "--initial-advertise-peer-urls \"http://:1\" must be \"host:port\" (unexpected empty host "
       "(http://:1))"},
  };
  for (const auto& [arguments, error] : cases) {
    EXPECT_THAT(error_of(run({arguments, {}, ""})), testing::StartsWith(error));
  }
}

// A flag that etcd gave up long ago took the next argument for its value: `--force
// --client-cert-auth` served without asking for certificates. To etcd these flags are switches.
TEST(Load, FlagsOfThePastTakeNoArgument) {
  Outcome outcome = run({{"--force", "--name=x", "--snapshot=1", "--max-txn-ops=7"}, {}, ""});
  ASSERT_EQ(outcome.exit_code, -1);
  EXPECT_EQ(outcome.config.name, "x");
  EXPECT_EQ(outcome.config.limits.max_txn_ops, 7u);
  EXPECT_TRUE(has_note(outcome, "flag is accepted but has no effect", "force"));
  EXPECT_TRUE(has_note(outcome, "flag is accepted but has no effect", "snapshot"));
  EXPECT_THAT(error_of(run({{"--v", "2"}, {}, ""})), HasSubstr("\"2\" is not a valid flag"));
}

// Certificates beside an address that does not use them were passed over in silence.
TEST(Load, PlaintextBesideCertificatesIsWarnedAbout) {
  const std::string plain = "http://127.0.0.1:1", secure = "https://127.0.0.1:2";
  auto with = [&](std::vector<std::string> more, const std::string& urls) {
    more.insert(more.end(), {"--listen-client-urls=" + urls, "--advertise-client-urls=" + urls});
    return run({more, {}, ""});
  };
  const char* files =
      "scheme is http or unix while key and cert files are present; ignoring key and cert files";
  const char* clients =
      "scheme is http or unix while --client-cert-auth is enabled; ignoring client cert auth for "
      "this URL";
  Outcome outcome = with({"--cert-file=c", "--key-file=k", "--client-cert-auth"}, plain);
  EXPECT_TRUE(has_note(outcome, files, plain));
  EXPECT_TRUE(has_note(outcome, clients, plain));
  outcome = with({"--cert-file=c", "--key-file=k", "--trusted-ca-file=a"}, plain + "," + secure);
  EXPECT_TRUE(has_note(outcome, files, plain));
  EXPECT_TRUE(has_note(outcome, clients, plain));
  EXPECT_FALSE(has_note(outcome, files, secure));
  outcome = with({}, plain);
  EXPECT_FALSE(has_note(outcome, files));
  EXPECT_FALSE(has_note(outcome, clients));
}

TEST(Load, OtherExits) {
  Outcome outcome = run({{"--log-level=bogus"}, {}, ""});
  EXPECT_EQ(outcome.exit_code, 2);
  EXPECT_THAT(outcome.err, HasSubstr("\"bogus\" for --log-level: expected debug, info, warn"));
  outcome = run({{"--version"}, {}, ""});
  EXPECT_EQ(outcome.exit_code, 0);
  EXPECT_THAT(outcome.out, HasSubstr("Keelson Version: "));
  EXPECT_THAT(outcome.out, HasSubstr("\netcd Version: 3.7.4\n"));
  // Variables are read before the file is looked at, and a bad command line before both.
  EXPECT_EQ(run({{"--config-file=/nope", "--bogus"}, {}, ""}).exit_code, 2);
}

TEST(Load, TheFirstVersionIsThatOfTheProgramsName) {
  for (const auto& [program, first] : {std::pair{"etcd", "etcd"},
                                       {"/usr/local/bin/etcd", "etcd"},
                                       {"/opt/etcd/keelson", "Keelson"},
                                       {"kine", "Keelson"}}) {
    Sources sources;
    sources.program = program;
    sources.arguments = {"--version"};
    const std::string text = load(sources).out;
    EXPECT_THAT(text, testing::StartsWith(std::string(first) + " Version: ")) << program;
    for (const char* field : {"etcd Version: 3.7.4\n", "Keelson Version: ", "\nGit SHA: "})
      EXPECT_THAT(text, HasSubstr(field)) << program;
  }
}

TEST(Load, SettingsArrive) {
  Outcome outcome = run({{"--name=n",
                          "--listen-client-urls=http://127.0.0.1:33,https://[::1]:34",
                          "--advertise-client-urls=http://a:33",
                          "--election-timeout=3000",
                          "--heartbeat-interval=500",
                          "--grpc-keepalive-min-time=7s",
                          "--watch-progress-notify-interval=5ms",
                          "--trusted-ca-file=ca",
                          "--client-cert-auth",
                          "--cert-file=c",
                          "--key-file=k",
                          "--client-crl-file=crl",
                          "--client-cert-allowed-hostname=h1,h2",
                          "--cipher-suites=A,B",
                          "--host-whitelist=x,y",
                          "--cors=http://o:1",
                          "--log-level=DEBUG",
                          "--log-format=console",
                          "--log-outputs=b.log,a.log",
                          "--socket-reuse-port",
                          "--memory-limit-bytes=1000",
                          "--memory-start-limit-bytes=2000",
                          "--io-threads=3",
                          "--listen-client-http-urls=http://127.0.0.1:35",
                          "--backend=memory",
                          "--feature-gates=AllAlpha=true,PriorityRequest=false"},
                         {},
                         ""});
  ASSERT_EQ(outcome.exit_code, -1);
  const Config& config = outcome.config;
  EXPECT_EQ(config.listen_client.size(), 2u);
  EXPECT_EQ(config.listen_client_http.size(), 1u);
  EXPECT_EQ(config.initial_cluster, "n=http://localhost:2380");
  EXPECT_EQ(config.min_lease_ttl_seconds(), 5);  // 6 ticks, so 9 ticks of 500 ms
  EXPECT_EQ(config.values.duration("grpc-keepalive-min-time"), std::chrono::seconds(7));
  EXPECT_EQ(config.watch_progress_interval, std::chrono::milliseconds(100));
  EXPECT_TRUE(config.tls.client_cert_auth);
  EXPECT_EQ(config.tls.crl_file, "crl");
  EXPECT_EQ(config.tls.allowed_hostnames, (std::vector<std::string>{"h1", "h2"}));
  EXPECT_EQ(config.tls.cipher_suites, (std::vector<std::string>{"A", "B"}));
  EXPECT_EQ(config.values.list("host-whitelist"), (std::vector<std::string>{"x", "y"}));
  EXPECT_EQ(config.values.list("cors"), std::vector<std::string>{"http://o:1"});
  EXPECT_EQ(config.log.level, base::LogLevel::kDebug);
  EXPECT_TRUE(config.log.console);
  EXPECT_EQ(config.log.outputs, (std::vector<std::string>{"a.log", "b.log"}));
  EXPECT_TRUE(config.values.boolean("socket-reuse-port"));
  EXPECT_FALSE(config.values.boolean("socket-reuse-address"));
  EXPECT_EQ(config.values.number("memory-limit-bytes"), 1000u);
  EXPECT_EQ(config.values.number("memory-start-limit-bytes"), 2000u);
  EXPECT_EQ(config.values.number("io-threads"), 3);
  EXPECT_EQ(config.backend, base::Backend::kMemory);
  for (const auto& [name, on] : config.gates) {
    if (name == "PriorityRequest") {
      EXPECT_FALSE(on);
    } else if (name == "LeaseCheckpoint" || name == "FastLeaseKeepAlive") {
      EXPECT_TRUE(on) << name;
    }
  }
}

TEST(Load, SealedSnapshotsNeedKeys) {
  EXPECT_THAT(error_of(run({{"--encryption-seal-snapshots"}, {}, ""})),
              HasSubstr("requires --encryption-config"));
  EXPECT_THAT(error_of(run({{}, {{"ETCD_ENCRYPTION_SEAL_SNAPSHOTS", "true"}}, ""})),
              HasSubstr("requires --encryption-config"));
  const Outcome outcome = run({{"--encryption-seal-snapshots", "--encryption-config=/e"}, {}, ""});
  ASSERT_EQ(outcome.exit_code, -1);
  EXPECT_TRUE(outcome.config.values.boolean("encryption-seal-snapshots"));
  EXPECT_TRUE(
      run({{"--encryption-config=/e"}, {}, ""}).config.values.boolean("encryption-seal-snapshots"));
}

TEST(Load, LogRotationTakesOneFileBesideTheStreams) {
  const auto accepts = [](const std::string& outputs) {
    return run({{"--enable-log-rotation", "--log-outputs=" + outputs}, {}, ""}).exit_code == -1;
  };
  EXPECT_TRUE(accepts("stderr,/a.log"));
  EXPECT_TRUE(accepts("stdout,stderr,/a.log"));
  EXPECT_TRUE(accepts("stdout,stderr"));
  EXPECT_FALSE(accepts("stderr"));
  EXPECT_FALSE(accepts("stderr,/a.log,/b.log"));
}

TEST(Load, LogRotation) {
  auto rotation = [](const std::string& json) {
    return run(
        {{"--enable-log-rotation", "--log-outputs=/a.log", "--log-rotation-config-json=" + json},
         {},
         ""});
  };
  Outcome outcome = rotation(R"({"maxsize": 5, "maxage": 6, "maxbackups": 7, "localtime": true})");
  ASSERT_EQ(outcome.exit_code, -1);
  EXPECT_TRUE(outcome.config.log.rotate);
  EXPECT_EQ(outcome.config.log.rotate_max_size_mb, 5u);
  EXPECT_EQ(outcome.config.log.rotate_max_age_days, 6u);
  EXPECT_EQ(outcome.config.log.rotate_max_backups, 7u);
  EXPECT_TRUE(outcome.config.log.rotate_local_time);
  EXPECT_FALSE(outcome.config.log.rotate_compress);
  for (const char* bad :
       {"", "x", "{", "[]", "1", "{} {}", R"({"maxsize":-1})", R"({"maxsize"})",
        R"({"maxsize":"1"})", R"({"maxsize":1.0})", R"({"maxage":{}})", R"({"maxage":[1]})",
        R"({"compress":1})", R"({"maxsize":"1","maxsize":1})"}) {
    EXPECT_NE(error_of(rotation(bad)), "") << bad;
  }

  // As Go's encoding/json reads them.
  outcome = rotation(R"({"maxsize":1, "MaxSize":2, "MAXSIZE":null, "Compress":true, "maxage":-1,
                         "filename":"b.log", "other":{"maxbackups":3}, "list":[{"maxsize":4}]})");
  ASSERT_EQ(outcome.exit_code, -1);
  EXPECT_EQ(outcome.config.log.rotate_max_size_mb, 2u);
  EXPECT_EQ(outcome.config.log.rotate_max_age_days, 0u);
  EXPECT_EQ(outcome.config.log.rotate_max_backups, 0u);
  EXPECT_TRUE(outcome.config.log.rotate_compress);
  for (const char* nothing : {"{}", " null ", R"({"what":1})"}) {
    outcome = rotation(nothing);
    EXPECT_EQ(outcome.exit_code, -1) << nothing;
    EXPECT_EQ(outcome.config.log.rotate_max_size_mb, 100u) << nothing;
  }
}

TEST(Bootstrap, TheClusterHasThisMemberWithItsOwnAddresses) {
  std::vector<InitialMember> members;
  auto check = [&](std::vector<std::string> arguments) {
    Outcome outcome = run({std::move(arguments), {}, ""});
    EXPECT_EQ(outcome.exit_code, -1);
    return check_bootstrap(outcome.config, members);
  };
  const std::string own = "--initial-cluster=default=http://localhost:2380";
  EXPECT_EQ(check({}), "");
  ASSERT_EQ(members.size(), 1u);
  EXPECT_EQ(members[0].peer_urls, std::vector<std::string>{"http://localhost:2380"});
  EXPECT_EQ(check({"--initial-cluster=a=http://x:1"}),
            "couldn't find local name \"default\" in the initial cluster configuration; "
            "--initial-cluster must list --name");
  EXPECT_EQ(check({"--name="}),
            "couldn't find local name \"\" in the initial cluster configuration; --initial-cluster "
            "must list --name");
  EXPECT_EQ(check({own + ",b=http://y:2,a=http://z:3"}), "");
  ASSERT_EQ(members.size(), 3u);
  EXPECT_EQ(members[0].name, "a");
  EXPECT_EQ(members[2].name, "default");
  EXPECT_THAT(check({own + ",b=http://localhost:2380"}), HasSubstr("has duplicate url"));
  EXPECT_EQ(check({"--initial-cluster=foo"}),
            "invalid --initial-cluster entry \"foo\": it has no URL; expected NAME=URL, such as "
            "m1=https://10.0.0.1:2380");
  EXPECT_EQ(check({own + ",default=http://localhost:2381"}),
            "--initial-cluster has default=http://localhost:2381 but missing from "
            "--initial-advertise-peer-urls=http://localhost:2380");
  EXPECT_EQ(check({"--initial-cluster=default=http://127.0.0.1:2380"}), "");
  EXPECT_EQ(members[0].peer_urls, std::vector<std::string>{"http://127.0.0.1:2380"});
}

TEST(Bootstrap, OnlyTheNativeBackendHasMembersOfItsOwn) {
  for (const char* flag : {"--initial-cluster-state=existing",
                           "--initial-cluster=default=http://localhost:2380,b=http://y:2"}) {
    std::vector<InitialMember> members;
    EXPECT_EQ(check_bootstrap(run({{flag}, {}, ""}).config, members), "") << flag;
    EXPECT_THAT(check_bootstrap(run({{flag, "--backend=memory"}, {}, ""}).config, members),
                HasSubstr("requires --backend=native"))
        << flag;
  }
}

TEST(Bootstrap, HttpsNeedsACertificate) {
  auto check = [](const char* flag, bool with_certificate) {
    std::vector<std::string> arguments{std::string(flag) + "=https://127.0.0.1:3333",
                                       "--advertise-client-urls=https://127.0.0.1:3333"};
    if (with_certificate) arguments.insert(arguments.end(), {"--cert-file=c", "--key-file=k"});
    return check_listeners(run({arguments, {}, ""}).config);
  };
  EXPECT_EQ(check("--listen-client-urls", false),
            "TLS key/cert (--cert-file, --key-file) must be provided for client url "
            "https://127.0.0.1:3333 with HTTPS scheme");
  for (const char* flag :
       {"--listen-client-urls", "--listen-client-http-urls", "--listen-metrics-urls"}) {
    EXPECT_NE(check(flag, false), "");
    EXPECT_EQ(check(flag, true), "");
  }
}

}  // namespace
}  // namespace keelson::config
