// MySQL addresses as URLs and in kine's form.
#include "api/base/mysql_dsn.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "api/base/passwords.h"
#include "tests/support/status.h"

namespace keelson::base {
namespace {

std::string describe(const std::string& url) {
  const MysqlDsn dsn = parse_mysql_dsn(url).value();
  std::string out = dsn.user + "|" + dsn.password + "|";
  for (const MysqlDsn::Server& server : dsn.servers) out += server.name() + "|";
  return out + dsn.database;
}

TEST(MysqlDsn, KinesForm) {
  EXPECT_EQ(describe("mysql://"), "root||/var/run/mysqld/mysqld.sock|kubernetes");
  EXPECT_EQ(describe("mysql://u:p@tcp(db)/"), "u|p|db:3306|kubernetes");
  EXPECT_EQ(describe("mysql://u@/k3s"), "u||127.0.0.1:3306|k3s");
  EXPECT_EQ(describe("mysql://u:a@b/c?d:%41@tcp([::1]:7)/k?parseTime=true"),
            "u|a@b/c?d:%41|::1:7|k");
  EXPECT_EQ(describe("mysql://u:p@unix(/a/b.sock)/k"), "u|p|/a/b.sock|k");
  EXPECT_EQ(describe("mysql://u:p@tcp(fe80::1%eth0:7)/a@b"), "u|p|fe80::1%eth0:7|a@b");
}

TEST(MysqlDsn, UrlForm) {
  EXPECT_EQ(describe("mysql://u:a%40b@one,two:7,[::1]/k"), "u|a@b|one:3306|two:7|::1:3306|k");
  const MysqlDsn dsn =
      parse_mysql_dsn("mysql://u@db/k?tls-ca=/a/ca.pem&timeout=2s&a_b=%27x%27").value();
  EXPECT_EQ(dsn.database, "k");
  EXPECT_EQ(dsn.ca_file, "/a/ca.pem");
  EXPECT_EQ(dsn.tls, MysqlDsn::Tls::kVerified);
  EXPECT_EQ(dsn.connect_timeout, std::chrono::seconds(2));
  EXPECT_THAT(dsn.variables, testing::ElementsAre(testing::Pair("a_b", "'x'")));
}

TEST(MysqlDsn, MistakesAreRefusedWithoutThePassword) {
  for (const std::string rest :
       {"db", "db:0/k", "db:x/k", "tcp(db/k", "udp(db)/k", "db/k?tls=maybe",
        "db/k?tls=false&tls-ca=a", "db/k?tls-cert=a", "db/k?sslMode=x", "db/k?timeout=5", "db/k?x",
        "db/k?a=b@c&tls-ca=/d", "s3cret/x@db:1"}) {
    const std::string url = "mysql://u:s3cret@" + rest;
    EXPECT_THAT(error_message(parse_mysql_dsn(url)), testing::StartsWith("invalid MySQL URL"))
        << rest;
    EXPECT_THAT(error_message(parse_mysql_dsn(url)) + mask_passwords(url),
                testing::Not(testing::HasSubstr("s3cret")));
  }
}

TEST(MysqlDsn, AMessageAboutAMaskedUrlSurvivesMasking) {
  const std::string message = "mysql://u:***@db/k: ALTER denied to 'u'@'host'";
  EXPECT_EQ(mask_passwords(message), message);
  EXPECT_EQ(mask_passwords(message + " mysql://u:s3cret@db"), message + " mysql://u:***@db");
}

}  // namespace
}  // namespace keelson::base
