// The auth state and the permission check at apply. Entries and expected rows are encoded by the
// generated Protobuf classes. The suite auth compares random commands with a running etcd.
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "api/base/random.h"
#include "api/proto/raft_internal.pb.h"
#include "backends/contract/formats/auth_rows.h"
#include "backends/state/engine/auth_messages.h"
#include "backends/state/engine/command_codec.h"
#include "backends/state/engine/range_cover.h"
#include "tests/backends/state/engine/engine_support.h"
#include "tests/support/seed.h"
#include "tests/support/status.h"

namespace keelson::engine {
namespace {

using backends::Bucket;
using model::Error;

template <class Message>
std::string from_text(const std::string& text) {
  Message message;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message.SerializeAsString();
}

// Applies a request of `user`, who logged in `age` auth revisions ago.
Error apply_as(Engine& engine, const std::string& user, const std::string& text, uint64_t age = 0) {
  const uint64_t revision = user.empty() ? 0 : engine.auth_status().revision - age;
  const std::string entry = from_text<etcdserverpb::InternalRaftRequest>(
      text + " header{ID:1 username:'" + user + "' auth_revision:" + std::to_string(revision) +
      "}");
  model::Command decoded;
  EXPECT_TRUE(decode_command(entry, decoded)) << text;
  const Error error = engine.apply(decoded, engine.applied_index().next(), Term(1), {}).error;
  engine.publish();
  return error;
}

// Auth is enabled. Ann may read and write [a, c), and write w.
class Auth : public testing::Test {
 protected:
  Auth() {
    for (const char* request : {
             "auth_user_add{name:'root' options{no_password:true}}",
             "auth_user_grant_role{user:'root' role:'root'}",
             "auth_user_add{name:'ann' hashedPassword:'aGFzaA=='}",
             "auth_role_add{name:'r'}",
             "auth_role_grant_permission{name:'r' perm{permType:WRITE key:'w'}}",
             "auth_role_grant_permission{name:'r' perm{permType:READWRITE key:'a' range_end:'c'}}",
             "auth_user_grant_role{user:'ann' role:'r'}",
             "auth_enable{}",
         }) {
      EXPECT_EQ(as("", request), Error::kNone) << request;
    }
  }
  Error as(const std::string& user, const std::string& text) {
    return apply_as(engine_, user, text);
  }
  SavedRows saved() const { return SavedRows(*engine_.checkpoint()); }
  static void reload(Engine& engine, SavedRows rows) { ASSERT_OK(engine.restore(rows, {})); }
  void mark_unchecked(Index index) {
    SavedRows rows = saved();
    rows.of(Bucket::kMeta)
        .emplace_back(backends::kUncheckedWritesKey, backends::unchecked_writes_value(index));
    reload(engine_, rows);
  }

  Engine engine_{EngineOptions{}};
};

TEST_F(Auth, RowsAreEtcdsAndSurviveARestore) {
  using List = SavedRows::List;
  SavedRows rows = saved();
  EXPECT_EQ(rows.of(Bucket::kAuth),
            (List{{"authEnabled", "\1"}, {"authRevision", std::string(7, '\0') + '\10'}}));
  EXPECT_EQ(
      rows.of(Bucket::kAuthUsers),
      (List{{"ann", from_text<authpb::User>("name:'ann' password:'hash' roles:'r' options{}")},
            {"root",
             from_text<authpb::User>("name:'root' roles:'root' options{no_password:true}")}}));
  const std::string role = from_text<authpb::Role>(
      "name:'r' keyPermission{permType:READWRITE key:'a' range_end:'c'} "
      "keyPermission{permType:WRITE key:'w'}");
  EXPECT_EQ(rows.of(Bucket::kAuthRoles), (List{{"r", role}}));
  reload(engine_, rows);
  EXPECT_EQ(saved().buckets, rows.buckets);
  EXPECT_EQ(as("", "put{key:'a'}"), Error::kUserEmpty);
  EXPECT_EQ(as("ann", "put{key:'a'}"), Error::kNone);
}

TEST_F(Auth, ADamagedRowDoesNotDisableAuth) {
  SavedRows rows = saved();
  rows.of(Bucket::kAuth)[0].second = "\3";
  EXPECT_EQ(engine_.restore(rows, {}),
            absl::DataLossError("corrupt row in bucket auth: cannot parse the value"));
}

// Protobuf alone would skip the field, and the write permission would become a read permission.
TEST_F(Auth, AMistypedFieldInARowIsCorruption) {
  SavedRows rows = saved();
  rows.of(Bucket::kAuthRoles)[0].second = "\x0a\x01r\x12\x06\x0a\x01\x01\x12\x01w";
  EXPECT_EQ(engine_.restore(rows, {}).code(), absl::StatusCode::kDataLoss);
  rows = saved();
  rows.of(Bucket::kAuthUsers)[0].second += "\x18\x01";
  EXPECT_EQ(engine_.restore(rows, {}).code(), absl::StatusCode::kDataLoss);
}

// etcd 3.5 and 3.6 do not validate UTF-8, and no version validates the permission type.
TEST_F(Auth, InvalidUtf8AndUnknownPermissionTypesAreStoredUnchanged) {
  const google::protobuf::LogSilencer quiet;  // encoding these entries logs an error
  for (const char* request : {
           R"(auth_user_add{name:'\377' password:'\377'})",
           R"(auth_user_change_password{name:'\377' hashedPassword:'eg=='})",
           R"(auth_role_add{name:'\376'})",
           R"(auth_role_grant_permission{name:'\376' perm{permType:7 key:'k'}})",
           R"(auth_user_grant_role{user:'\377' role:'\376'})",
       }) {
    EXPECT_EQ(as("root", request), Error::kNone) << request;
  }
  reload(engine_, saved());
  SavedRows rows = saved();
  EXPECT_EQ(rows.of(Bucket::kAuthUsers).back().second,
            std::string("\x0a\x01\xff\x12\x01z\x1a\x01\xfe\x22\x00", 11));
  EXPECT_EQ(rows.of(Bucket::kAuthRoles).back().second, "\x0a\x01\xfe\x12\x05\x08\x07\x12\x01k");
  EXPECT_EQ(as("root", R"(auth_role_revoke_permission{role:'\376' key:'k'})"), Error::kNone);
  EXPECT_EQ(as("root", R"(auth_user_delete{name:'\377'})"), Error::kNone);
}

// Any of these entries stopped the member for good.
TEST_F(Auth, FailedAndRedundantRequestsChangeNothing) {
  const uint32_t before = engine_.hash().hash;
  EXPECT_EQ(as("", "auth_disable{}"), Error::kUserEmpty);
  EXPECT_EQ(as("bob", "auth_disable{}"), Error::kUserNotFound);
  EXPECT_EQ(as("ann", "auth_disable{}"), Error::kPermissionDenied);
  EXPECT_EQ(as("", "authenticate{name:'ann'}"), Error::kNone);
  EXPECT_EQ(as("", "authenticate{name:'root'}"), Error::kAuthFailed);
  const std::vector<std::pair<std::string, Error>> requests = {
      {"auth_enable{}", Error::kNone},
      {"auth_user_grant_role{user:'ann' role:'r'}", Error::kNone},
      {"auth_user_grant_role{user:'ann' role:'x'}", Error::kRoleNotFound},
      {"auth_user_add{name:'ann'}", Error::kUserAlreadyExist},
      {"auth_user_delete{name:'bob'}", Error::kUserNotFound},
      {"auth_user_delete{name:'root'}", Error::kInvalidAuthMgmt},
      {"auth_user_change_password{name:'ann' hashedPassword:'YQ'}", Error::kNoPasswordUser},
      {"auth_user_revoke_role{name:'root' role:'root'}", Error::kInvalidAuthMgmt},
      {"auth_user_revoke_role{name:'root' role:'r'}", Error::kRoleNotGranted},
      {"auth_role_add{}", Error::kRoleEmpty},
      {"auth_role_add{name:'r'}", Error::kRoleAlreadyExist},
      {"auth_role_delete{role:'root'}", Error::kInvalidAuthMgmt},
      {"auth_role_grant_permission{name:'r'}", Error::kPermissionNotGiven},
      {"auth_role_grant_permission{name:'r' perm{key:'b' range_end:'a'}}", Error::kInvalidAuthMgmt},
      {"auth_role_revoke_permission{role:'r' key:'a'}", Error::kPermissionNotGranted}};
  for (const auto& [request, error] : requests) EXPECT_EQ(as("root", request), error) << request;
  EXPECT_EQ(engine_.hash().hash, before);
}

TEST_F(Auth, EnablingNeedsRoot) {
  EXPECT_EQ(as("root", "auth_disable{}"), Error::kNone);
  EXPECT_EQ(as("", "auth_disable{}"), Error::kNone);
  EXPECT_EQ(engine_.auth_status(), (AuthStatus{false, false, 9}));
  EXPECT_EQ(as("", "auth_user_revoke_role{name:'root' role:'root'}"), Error::kNone);
  EXPECT_EQ(as("", "auth_enable{}"), Error::kRootRoleNotExist);
  EXPECT_EQ(as("", "auth_user_delete{name:'root'}"), Error::kNone);
  EXPECT_EQ(as("", "auth_enable{}"), Error::kRootUserNotExist);
}

TEST_F(Auth, WritesNeedPermissionForAllThatTheyTouch) {
  EXPECT_EQ(as("", "lease_grant{ID:5 TTL:60}"), Error::kNone);
  EXPECT_EQ(as("root", "put{key:'z' lease:5}"), Error::kNone);
  for (const char* request :
       {"put{key:'c'}", "put{key:'w' prev_kv:true}", "put{key:'a' lease:5}", "lease_revoke{ID:5}",
        "delete_range{key:'a' range_end:'d'}", "delete_range{key:'w' prev_kv:true}",
        "txn{compare{key:'w'} success{request_put{key:'a'}}}",
        "txn{failure{request_txn{failure{request_put{key:'z'}}}}}"}) {
    EXPECT_EQ(as("ann", request), Error::kPermissionDenied) << request;
    EXPECT_EQ(as("", request), Error::kUserEmpty) << request;
  }
  EXPECT_EQ(apply_as(engine_, "root", "put{key:'a'}", 1), Error::kAuthOldRevision);
  EXPECT_EQ(engine_.revision(), 2);
  EXPECT_EQ(apply_as(engine_, "root", "lease_revoke{ID:5}", 1), Error::kNone);
  EXPECT_EQ(as("ann", "put{key:'w'}"), Error::kNone);
  EXPECT_EQ(as("root", "auth_role_delete{role:'r'}"), Error::kNone);
  EXPECT_EQ(as("ann", "put{key:'w'}"), Error::kPermissionDenied);
}

TEST_F(Auth, UncheckedWritesLastUntilAuthIsUsed) {
  for (const char* use : {"authenticate{name:'ann'}", "put{key:'a'}"}) {
    mark_unchecked(engine_.applied_index());
    EXPECT_EQ(as("root", "lease_revoke{ID:5}"), Error::kLeaseNotFound);  // the server's own
    reload(engine_, saved());
    EXPECT_EQ(as("", "put{key:'z'}"), Error::kNone);
    EXPECT_EQ(as("ann", use), Error::kNone);
    reload(engine_, saved());
    EXPECT_EQ(as("", "put{key:'z'}"), Error::kUserEmpty);
  }
}

TEST_F(Auth, UncheckedWritesEndWhenEtcdHasUsedTheFile) {
  mark_unchecked(Index(1));
  EXPECT_EQ(as("", "put{key:'z'}"), Error::kUserEmpty);
}

TEST_F(Auth, AnSqlLogIsCheckedFromItsFirstAuthEntry) {
  Engine sql{EngineOptions{.leaderless = true}};
  reload(sql, saved());
  EXPECT_EQ(apply_as(sql, "", "put{key:'z'}"), Error::kNone);
  EXPECT_EQ(apply_as(sql, "", "authenticate{name:'ann'}"), Error::kNone);
  const SavedRows rows(*sql.checkpoint());
  reload(sql, rows);
  EXPECT_EQ(apply_as(sql, "", "put{key:'z'}"), Error::kUserEmpty);
}

TEST(RangeCover, AdjacentRangesAddUp) {
  const std::string_view open("\0", 1), after_c("c\0", 2);
  const RangeSet first({{after_c, "e"}, {"a", "c"}}), second({{"c", ""}, {"x", open}});
  const std::vector granted = {&first, &second};
  EXPECT_TRUE(covers(granted, {"b", "e"}));
  EXPECT_TRUE(covers(granted, {"y", open}));
  EXPECT_FALSE(covers(granted, {"e", ""}));
  EXPECT_FALSE(covers(granted, {"d", "y"}));
  EXPECT_FALSE(covers(granted, {"a", open}));
}

TEST(RangeCover, AgreesWithACheckOfEveryKey) {
  base::SeededRandom random(tests::run_seed());
  // Each bound and its successor, so that every gap between two ranges holds a probe.
  std::vector<std::string> bounds, probes;
  for (const std::string letter : {"a", "b", "c", "d"}) {
    bounds.insert(bounds.end(), {letter, letter + '\0'});
    probes.insert(probes.end(), {letter, letter + '\0', letter + '\0' + '\0'});
  }
  const size_t keys = bounds.size();
  bounds.insert(bounds.end(), {"", "", std::string(1, '\0')});
  const auto draw = [&] {
    return model::KeyRange{bounds[random.below(keys)], bounds[random.below(bounds.size())]};
  };
  for (int round = 0; round < 5000; ++round) {
    std::vector<model::KeyRange> all(5);
    std::ranges::generate(all, draw);
    const RangeSet first({all[0], all[1], all[2]}), second({all[3], all[4]});
    const model::KeyRange requested = draw();
    if (requested.empty()) continue;
    const bool expected = std::ranges::all_of(probes, [&](const std::string& key) {
      return !requested.contains(key) ||
             std::ranges::any_of(all, [&](const auto& range) { return range.contains(key); });
    });
    ASSERT_EQ(covers(std::vector{&first, &second}, requested), expected) << "round " << round;
  }
}

TEST(RangeCover, AnInvertedRangeDependsOnTheOrderOfGrants) {
  const model::KeyRange b{"b", ""}, d{"d", ""};
  EXPECT_TRUE(covers_inverted(std::vector{d, b}, {"d", "a"}));
  EXPECT_FALSE(covers_inverted(std::vector{b, d}, {"d", "a"}));
}

// Go accepts these fields, so etcd commits them. Rejecting the entry would stop the member.
TEST(AuthArguments, UnknownFieldsAreIgnored) {
  const std::string padded_length("\x7a\x80\x80\x80\x80\x80\x00", 7), group = "\x7b\x7c";
  for (const std::string& unknown : {padded_length, group}) {
    const std::string permission = "\x08\x02\x12\x01k" + unknown;
    const std::string message =
        unknown + "\x0a\x01r\x12" + static_cast<char>(permission.size()) + permission;
    const model::AuthRequest request{model::AuthRequest::Kind::kRoleGrantPermission, message};
    AuthArguments arguments;
    ASSERT_TRUE(decode(request, arguments));
    EXPECT_EQ(arguments.name, "r");
    const Permission decoded = arguments.permission.value_or(Permission());
    EXPECT_EQ(decoded.key, "k");
    EXPECT_EQ(decoded.access, Access::kReadWrite);
  }
}

TEST(PasswordHash, IsDecodedAsByGo) {
  EXPECT_EQ(decode_password_hash("YWJj\r\nZGU="), "abcde");
  EXPECT_EQ(decode_password_hash("YR=="), "a");
  for (const char* bad :
       {"YQ", "YQ=", "Y===", "YQ==YQ==", "YW I=", "====", "YQ..", "YWJj====", "Y=Q=", "YQ  "}) {
    EXPECT_EQ(decode_password_hash(bad), std::nullopt) << bad;
  }
}

}  // namespace
}  // namespace keelson::engine
