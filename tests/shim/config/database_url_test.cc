// Random database URLs. The TLS flags used to be appended to a URL's text, where an @ in the query
// hid them, and a password was masked only between "//" and @.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <random>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "shim/config/conninfo.h"
#include "shim/config/mask.h"
#include "tests/shim/config/run.h"
#include "tests/support/seed.h"

namespace keelson::config {
namespace {

using testing::HasSubstr;
using testing::Not;
using UrlFields = std::map<std::string, std::string>;

class DatabaseUrl : public testing::Test {
 protected:
  static constexpr int kRounds = 2000;
  static constexpr char kWord[] = "hunter";

  std::string pick(const std::vector<std::string>& choices) {
    return choices[random_() % choices.size()];
  }

  std::string punctuation() {
    std::string out;
    for (auto left = random_() % 3; left > 0; --left)
      out += pick({"@", "/", "//", "?", "&", ":", "#", "'", "\\", "(", "***", "%41", "7"});
    return out;
  }

  // With a password of which kWord is the middle.
  std::string malformed_url(const std::string& backend) {
    const std::string password = absl::StrCat(punctuation(), kWord, punctuation());
    std::string scheme = backend + "://", at = "@", database = "/k";
    const auto mistake = random_() % 3;
    if (mistake == 0) {
      scheme = pick({"", "//", backend + ":", backend + ":/", backend + "//", " " + scheme,
                     '"' + scheme, "jdbc:" + scheme, "mariadb://", scheme + scheme});
    } else if (mistake == 1 && password.find_first_of("@/?") == std::string::npos) {
      at = pick({"", ":", " "});
    } else {
      database = "";
    }
    const std::string address = backend == "mysql" ? pick({"db:3306", "tcp(db:3306)"}) : "db:5432";
    return absl::StrCat(scheme, "u:", password, at, address, database);
  }

  // One of the ways in which a URL and a CA file reach the server.
  Case configured(const std::string& backend, const std::string& url, const std::string& ca) {
    const std::string flag = "--backend=" + backend;
    const Case ways[] = {
        {{flag, "--backend-url=" + url, "--backend-ca-file=" + ca}, {}, ""},
        {{flag, "--backend-url", url, "--backend-ca-file", ca}, {}, ""},
        {{flag}, {{"ETCD_BACKEND_URL", url}, {"ETCD_BACKEND_CA_FILE", ca}}, ""},
        {{"--endpoint=" + url, "--ca-file=" + ca}, {}, ""},
        {{}, {{"KINE_ENDPOINT", url}, {"KINE_CA_FILE", ca}}, ""},
    };
    return ways[random_() % std::size(ways)];
  }

  std::mt19937_64 random_{tests::run_seed()};
};

UrlFields postgres_fields(const Outcome& outcome) {
  UrlFields out;
  EXPECT_EQ(read_conninfo(outcome.config.sql.url, out), "");
  return out;
}

// The log, the terminal and /debug/vars.
std::string all_that_is_shown(const Case& input, const Outcome& outcome) {
  std::string out = outcome.out + outcome.err + absl::StrJoin(masked(input.arguments), " ");
  for (const Note& note : outcome.notes) {
    absl::StrAppend(&out, "\n", note.message, note.advice,
                    absl::StrJoin(note.fields, " ", [](std::string* text, const auto& field) {
                      text->append(field.second);
                    }));
  }
  return out;
}

TEST_F(DatabaseUrl, ACaFileChangesNothingButTlsOnMysql) {
  for (int i = 0; i < kRounds; ++i) {
    const std::string url = absl::StrCat(
        "mysql://u:", punctuation(), "@", pick({"db", "tcp(db)"}), "/k",
        pick({"", "?", "?a=b&", "?a=b@c", "?a=@?", "?connectionAttributes=o:ops@example.com",
              "?tls=true&a=%2F@", "?tls-ca=other"}));
    const std::string ca = absl::StrCat(punctuation(), "ca +=", punctuation());
    base::MysqlDsn wanted = base::parse_mysql_dsn(url).value();
    wanted.ca_file = ca;
    wanted.tls = base::MysqlDsn::Tls::kVerified;
    ASSERT_TRUE(run(configured("mysql", url, ca)).config.sql.mysql == wanted) << url << " " << ca;
  }
}

TEST_F(DatabaseUrl, ACaFileChangesNothingButTlsOnPostgres) {
  for (int i = 0; i < kRounds; ++i) {
    const std::string url = absl::StrCat(
        "postgres://", pick({"", "u@", "u:p?x@", "u:p@x@", "u:%27%5C%20@"}),
        pick({"db", "a:1,[::1]:2"}), pick({"/k", "/a%40b.c"}),
        pick({"", "?", "?user=a@b", "?application_name=a@b/c?&", "?ssl=true", "?TimeZone=UTC"}));
    const std::string ca = absl::StrCat(punctuation(), "ca +=", punctuation());
    UrlFields wanted = postgres_fields(run({{"--endpoint=" + url}, {}, ""}));
    wanted["sslrootcert"] = ca;
    wanted["sslmode"] = "verify-full";
    ASSERT_EQ(postgres_fields(run(configured("postgres", url, ca))), wanted) << url;
  }
}

TEST_F(DatabaseUrl, NoMistakeShowsThePassword) {
  for (int i = 0; i < kRounds; ++i) {
    const std::string backend = pick({"mysql", "postgres"});
    const std::string url = malformed_url(backend);
    const Case input = configured(backend, url, "/ca");
    const Outcome outcome = run(input);
    std::string shown = all_that_is_shown(input, outcome);
    // What the error of a connection quotes.
    if (outcome.exit_code < 0) {
      const base::MysqlDsn& dsn = outcome.config.sql.mysql;
      UrlFields fields = postgres_fields(outcome);
      absl::StrAppend(&shown, dsn.user, dsn.database, fields["user"], fields["host"],
                      fields["port"], fields["dbname"]);
      for (const base::MysqlDsn::Server& server : dsn.servers) shown += server.host;
    }
    ASSERT_THAT(shown, Not(HasSubstr(kWord))) << url;
  }
}

TEST_F(DatabaseUrl, NoMisplacedUrlShowsThePassword) {
  for (int i = 0; i < kRounds / 10; ++i) {
    const std::string url = absl::StrCat(pick({"", "mysql://", "mysql:"}), "u:", pick({"", "a="}),
                                         kWord, punctuation(), "@tcp(db:3306)/k?tls=true");
    const Case inputs[] = {{{url}, {}, ""},
                           {{"--backend-url " + url}, {}, ""},
                           {{"--backend-url:" + url}, {}, ""},
                           {{"---backend-url=" + url}, {}, ""},
                           {{"--backend=" + url}, {}, ""},
                           {{}, {{"ETCD_BACKEND", url}}, ""},
                           {{}, {{"ETCD_DATABASE", url}}, ""},
                           {{"--config-file=/config.yaml"}, {}, "backend: " + url}};
    for (const Case& input : inputs)
      ASSERT_THAT(all_that_is_shown(input, run(input)), Not(HasSubstr(kWord))) << url;
  }
}

}  // namespace
}  // namespace keelson::config
