// Access control in stores that share a log.
#include <gtest/gtest.h>

#include "backends/contract/formats/auth_rows.h"
#include "tests/backends/state/store/harness.h"
#include "tests/backends/state/store/shared_log.h"

namespace keelson::store {
namespace {

using model::Error;

// At auth revision 3.
void enable_auth(SharedLog& log) {
  using Kind = model::AuthRequest::Kind;
  log.append_command(command_of(model::AuthRequest{Kind::kUserAdd, "\n\4root"}));
  log.append_command(command_of(model::AuthRequest{Kind::kUserGrantRole, "\n\4root\22\4root"}));
  log.append_command(command_of(model::AuthRequest{Kind::kEnable, ""}));
}

TEST(AuthGuard, RejectsRequestsThatALaggingMemberAdmitted) {
  SharedLog shared;
  SharedLog::Process log(shared, MemberId(1));
  Harness member(log);
  member.start();
  log.lag();
  enable_auth(shared);
  EXPECT_FALSE(member.store().auth_required());
  model::RangeRequest request;
  request.key = "k";
  Awaited<model::Reply> range = member.range(request);
  model::TxnRequest read_only;
  read_only.success.emplace_back(request);
  Awaited<model::Reply> txn = member.propose(command_of(std::move(read_only)));
  Awaited<model::Store::CursorReply> stream;
  member.store().range_stream(request, stream.done());
  Awaited<model::Reply> put = member.propose(put_command("k", "v"));
  log.go_on();
  EXPECT_EQ(range.get().error, Error::kUserEmpty);
  EXPECT_EQ(txn.get().error, Error::kUserEmpty);
  EXPECT_EQ(stream.get().error, Error::kUserEmpty);
  EXPECT_EQ(put.get().error, Error::kUserEmpty);
  EXPECT_TRUE(member.store().auth_required());
}

StoreOptions with_force_disable(uint64_t value) {
  StoreOptions options = plain_options();
  options.force_disable_auth = value;
  return options;
}

// An Alarm GET that names a value of --force-disable-auth.
model::Command flag_entry(std::string_view user, uint64_t value) {
  model::Command command = command_of(model::AlarmRequest{model::AlarmAction::kGet, MemberId(1)});
  command.caller = {.user = user, .auth_revision = value};
  return command;
}

TEST(AuthGuard, TheFirstMemberWithTheFlagDisablesAuthForAll) {
  SharedLog shared;
  enable_auth(shared);
  SharedLog::Process first_log(shared, MemberId(1)), second_log(shared, MemberId(2));
  Harness without_flag(first_log), with_flag(second_log, with_force_disable(3));
  without_flag.start();
  EXPECT_TRUE(without_flag.store().auth_required());
  with_flag.start();
  EXPECT_FALSE(with_flag.store().auth_required());
  Harness::eventually([&] { return !without_flag.store().auth_required(); });
  EXPECT_EQ(without_flag.put("k", "v").error, Error::kNone);
  EXPECT_EQ(shared.count<model::AuthRequest>(), 4);
  EXPECT_EQ(shared.count<model::AlarmRequest>(), 0);
}

// Releases up to 0.6.0 wrote them while they waited for the other members.
TEST(AuthGuard, StoredAnnouncementsChangeNothing) {
  SharedLog shared;
  enable_auth(shared);
  shared.append_command(flag_entry("keelson --force-disable-auth", 3));
  SharedLog::Process first_log(shared, MemberId(1)), second_log(shared, MemberId(2));
  Harness without_flag(first_log), with_flag(second_log, with_force_disable(3));
  without_flag.start();
  EXPECT_EQ(without_flag.put("k", "v").error, Error::kUserEmpty);
  with_flag.start();
  EXPECT_EQ(with_flag.put("k", "v").error, Error::kNone);
}

// The instance that recorded the value had started earlier. Neither could write at first.
TEST(AuthGuard, DisarmsWhenAnotherInstanceHasSeenTheValueNotMatch) {
  SharedLog shared;
  enable_auth(shared);
  SharedLog::Process other_log(shared, MemberId(1)), armed_log(shared, MemberId(2));
  Harness other(other_log), armed(armed_log, with_force_disable(3));
  other.start();
  armed_log.refuse_appends(true);
  armed.start();
  shared.append_command(flag_entry(backends::kIgnoreForceDisableUser, 3));
  armed.turn();
  armed_log.refuse_appends(false);
  for (int i = 0; i < 5; ++i) {
    armed.clock.advance(std::chrono::seconds(1));
    armed.turn();
  }
  EXPECT_EQ(shared.count<model::AuthRequest>(), 3);
  EXPECT_TRUE(armed.store().auth_required());
}

TEST(AuthGuard, DisablesAuthOnceTheDatabaseTakesWritesAgain) {
  SharedLog shared;
  enable_auth(shared);
  SharedLog::Process other_log(shared, MemberId(1)), armed_log(shared, MemberId(2));
  Harness other(other_log), armed(armed_log, with_force_disable(3));
  other.start();
  armed_log.refuse_appends(true);
  armed.start();
  EXPECT_TRUE(armed.store().auth_required());
  armed_log.refuse_appends(false);
  Harness::eventually([&] {
    armed.clock.advance(std::chrono::seconds(1));
    armed.turn();
    return !armed.store().auth_required();
  });
}

}  // namespace
}  // namespace keelson::store
