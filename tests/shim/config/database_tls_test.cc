// A database on another host that offered no TLS got the password and the data in plaintext.
#include "shim/config/database_tls.h"

#include <cstdlib>
#include <map>

#include "shim/config/conninfo.h"
#include "tests/shim/config/run.h"

namespace keelson::config {
namespace {

std::string sslmode_of(const std::string& url) {
  std::map<std::string, std::string> parameters;
  EXPECT_EQ(read_conninfo(url, parameters), "");
  return parameters["sslmode"];
}

SqlConfig sql_of(std::vector<std::string> arguments) {
  const Outcome outcome = run({std::move(arguments), {}, ""});
  EXPECT_EQ(outcome.exit_code, -1);
  return outcome.config.sql;
}

TEST(DatabaseTls, PostgresOnAnotherHostNeedsIt) {
  for (const char* url :
       {"postgres://u:p@db/k", "postgres://u:p?q@db", "postgres://db/k?", "postgres://db?port=1",
        "postgres://localhost,10.0.0.1/k", "postgres:///k?host=db",
        "host=db password=", "host=localhost hostaddr=10.0.0.1", "host=127.example.com"}) {
    EXPECT_EQ(sslmode_of(with_tls_off_loopback(url)), "require") << url;
  }
}

TEST(DatabaseTls, ALocalServerAndAnExplicitModeAreLeftAlone) {
  for (const char* url :
       {"postgres://u:p@localhost/k", "postgres://127.0.0.2,[::1]/k", "postgres:///k", "host=/run",
        "host=db hostaddr=127.0.0.1", "postgres://db/k?sslmode=disable", "host=db sslmode=prefer",
        "host=db sslmode=verify-full", "malformed"}) {
    EXPECT_EQ(with_tls_off_loopback(url), url);
  }
}

TEST(DatabaseTls, TheVariablesOfLibpqCount) {
  setenv("PGHOST", "db", 1);
  EXPECT_EQ(sslmode_of(with_tls_off_loopback("dbname=k")), "require");
  setenv("PGSSLMODE", "verify-full", 1);
  EXPECT_EQ(with_tls_off_loopback("dbname=k"), "dbname=k");
  unsetenv("PGHOST");
  unsetenv("PGSSLMODE");
}

TEST(DatabaseTls, OnlyKinesFlagKeepsKinesDefault) {
  const SqlConfig own = sql_of({"--backend=postgres", "--backend-url=postgres://u@db/Name"});
  EXPECT_EQ(sslmode_of(own.url), "require");
  for (const std::string& place : own.places) EXPECT_EQ(sslmode_of(place), "require");
  EXPECT_EQ(sslmode_of(sql_of({"--endpoint=postgres://u@db/k"}).url), "");

  using enum base::MysqlDsn::Tls;
  const std::pair<std::string, base::MysqlDsn::Tls> cases[] = {
      {"db/k", kUnverified},         {"localhost,db/k", kUnverified},
      {"localhost/k", kPreferred},   {"unix(/run/m.sock)/k", kPreferred},
      {"db/k?tls=false", kOff},      {"db/k?tls=preferred", kPreferred},
      {"db/k?tls-ca=/ca", kVerified}};
  for (const auto& [url, tls] : cases)
    EXPECT_EQ(sql_of({"--backend=mysql", "--backend-url=mysql://u@" + url}).mysql.tls, tls) << url;
  EXPECT_EQ(sql_of({"--endpoint=mysql://u@tcp(db)/k"}).mysql.tls, kPreferred);
}

}  // namespace
}  // namespace keelson::config
