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

TEST(AuthGuard, WritesNoAuthEntryWhileAMemberLacksTheFlag) {
  SharedLog shared;
  enable_auth(shared);
  SharedLog::Process old_log(shared, MemberId(1)), new_log(shared, MemberId(2));
  StoreOptions options = plain_options();
  options.force_disable_auth = 3;
  Harness without_flag(old_log), with_flag(new_log, options);
  without_flag.start();
  with_flag.start();
  const auto pass_time = [&] {
    with_flag.clock.advance(std::chrono::seconds(1));
    with_flag.turn();
  };
  Harness::eventually([&] {
    pass_time();
    return shared.count<model::AlarmRequest>() >= 5;
  });
  EXPECT_EQ(shared.count<model::AuthRequest>(), 3);
  EXPECT_TRUE(with_flag.store().auth_required());
  without_flag.running->stop();
  Harness::eventually([&] {
    pass_time();
    return !with_flag.store().auth_required();
  });
  EXPECT_EQ(with_flag.put("k", "v").error, Error::kNone);
}

// The instance that recorded the value had started earlier, but could not write at first.
TEST(AuthGuard, DisarmsWhenAnotherInstanceHasSeenTheValueNotMatch) {
  SharedLog shared;
  enable_auth(shared);
  SharedLog::Process other_log(shared, MemberId(1)), armed_log(shared, MemberId(2));
  StoreOptions options = plain_options();
  options.force_disable_auth = 3;
  Harness other(other_log), armed(armed_log, options);
  other.start();
  armed.start();
  model::Command record = command_of(model::AlarmRequest{model::AlarmAction::kGet, MemberId(1)});
  record.caller = {.user = backends::kIgnoreForceDisableUser, .auth_revision = 3};
  shared.append_command(record);
  other.running->stop();
  for (int i = 0; i < 5; ++i) {
    armed.clock.advance(std::chrono::seconds(1));
    armed.turn();
  }
  EXPECT_EQ(shared.count<model::AuthRequest>(), 3);
  EXPECT_TRUE(armed.store().auth_required());
}

TEST(AuthGuard, WaitsForInstancesToReconnectAfterADatabaseOutage) {
  SharedLog shared;
  enable_auth(shared);
  SharedLog::Process old_log(shared, MemberId(1)), new_log(shared, MemberId(2));
  StoreOptions options = plain_options();
  options.force_disable_auth = 3;
  Harness without_flag(old_log), with_flag(new_log, options);
  without_flag.start();
  with_flag.start();
  const auto pass_time = [&] {
    with_flag.clock.advance(std::chrono::seconds(1));
    with_flag.turn();
  };
  Harness::eventually([&] {
    pass_time();
    return shared.count<model::AlarmRequest>() >= 2;
  });
  new_log.tell_leadership(false);
  for (int i = 0; i < 3; ++i) pass_time();
  without_flag.running->stop();  // as if its heartbeat had expired
  new_log.tell_leadership(true);
  for (int i = 0; i < 5; ++i) pass_time();
  EXPECT_EQ(shared.count<model::AuthRequest>(), 3);
  Harness::eventually([&] {
    pass_time();
    return !with_flag.store().auth_required();
  });
}

}  // namespace
}  // namespace keelson::store
