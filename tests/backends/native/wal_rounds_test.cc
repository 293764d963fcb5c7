// The traces in cases/ (tests/support/trace_files.h). The node's usual room is 100 bytes.
//
//   room BYTES               what the WAL has allocated from now on
//   claim BYTES              asks the next round for it if it does not fit
//   save BYTES [respond]     an entry, and perhaps its acknowledgement
//   respond                  a message without anything to save
//   commit                   a hard state that need not be synced
//   flush, job, take, wake   see WalRounds
//   begin, written, synced [failed], finish [refused]
//   round                    all four
//
// Each prints its result, and then the state if that has changed.
#include "backends/native/entries/wal_rounds.h"

#include <gtest/gtest.h>

#include <sstream>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/support/trace_files.h"

namespace keelson::native {
namespace {

class RoundsScript {
 public:
  std::string run(const std::string& line) {
    std::istringstream words(line);
    std::string verb, first, second;
    words >> verb >> first >> second;
    std::string out = verb == "round" ? whole_round(first) : act(verb, first, second);
    const std::string state = rounds_.describe();
    if (std::exchange(shown_, state) != state) absl::StrAppend(&out, "  ", state, "\n");
    return out;
  }

 private:
  std::string act(const std::string& verb, const std::string& first, const std::string& second) {
    if (verb == "room") room_.allocated = std::stoll(first);
    if (verb == "claim") return claim(std::stoll(first));
    if (verb == "save") return save(std::stoll(first), second == "respond");
    if (verb == "respond") return save(0, true);
    if (verb == "commit") {
      state_.commit = last_;
      return save(0, false);
    }
    if (verb == "flush") return rounds_.flush_state({}) ? "" : "nothing to flush\n";
    if (verb == "job") rounds_.add_job([] {}, {});
    if (verb == "wake") return rounds_.wake_when_saved() ? "wake at once\n" : "";
    if (verb == "take") {
      const std::optional<core::SaveMark> mark = rounds_.take_saved();
      return mark ? absl::StrCat("saved ", mark->last.index.value(), "\n") : "nothing is saved\n";
    }
    if (verb == "begin") return begin();
    if (verb == "written") return rounds_.written() ? "sync\n" : "no sync\n";
    if (verb == "synced") return synced(first == "failed");
    if (verb == "finish") return finish(first == "refused");
    return "";
  }
  std::string whole_round(const std::string& flag) {
    std::string out;
    for (const char* verb : {"begin", "written", "synced", "finish"}) out += act(verb, flag, "");
    return out;
  }

  std::string claim(int64_t bytes) {
    if (rounds_.claim(bytes)) return "enough\n";
    rounds_.want_room(bytes, {});
    return rounds_.disk_refused() ? "full\n" : "not yet\n";
  }
  std::string save(int64_t bytes, bool responds) {
    node::Save save;
    if (bytes > 0) save.entries.push_back({state_.term, last_ = last_.next(), {}, {}});
    save.state = state_;
    save.sync = bytes > 0;
    save.mark = {{last_, state_.term}, state_.term, {}, {}};
    if (responds) save.messages.push_back(core::make_message(core::MessageType::kVoteResponse, {}));
    return sent(rounds_.add_save(std::move(save), bytes, {}));
  }
  static std::string sent(const std::vector<core::Message>& messages) {
    return messages.empty() ? "" : absl::StrCat("send ", messages.size(), "\n");
  }
  std::string begin() {
    const WalRounds::Write write = rounds_.begin(room_);
    if (!write.state) return "write nothing\n";
    return absl::StrCat("write ", write.entries.size(), " entries and commit ",
                        write.state->commit.value(), ", keep ", write.room_to_keep, "\n");
  }
  std::string synced(bool failed) {
    const WalRounds::Released released = rounds_.synced(failed);
    std::string out = sent(released.messages);
    if (released.wake_node) out += "wake for the save\n";
    if (!released.jobs.empty()) absl::StrAppend(&out, "run ", released.jobs.size(), " jobs\n");
    return out;
  }
  std::string finish(bool refused) {
    std::optional<WalRounds::Allocation> allocation;
    if (const std::optional<int64_t> wanted = rounds_.wanted_room()) {
      allocation = {*wanted, !refused};
      if (!refused) room_.allocated = std::max(room_.allocated, *wanted);
    }
    return rounds_.finish(room_, allocation, {}) ? "wake for the room\n" : "";
  }

  base::ByteAccount account_;
  WalRounds rounds_{account_};
  WalRounds::Room room_{.allocated = 1000, .usual = 100};
  core::HardState state_{Term(1), MemberId(), Index()};
  Index last_;
  std::string shown_ = rounds_.describe();
};

class WalTrace : public testing::TestWithParam<std::string> {};

TEST_P(WalTrace, IsAsWritten) {
  RoundsScript script;
  tests::expect_trace(KEELSON_CASES, GetParam(),
                      [&](const std::string& line) { return script.run(line); });
}

INSTANTIATE_TEST_SUITE_P(Rounds, WalTrace, testing::ValuesIn(tests::trace_names(KEELSON_CASES)),
                         [](const auto& name) { return name.param; });

}  // namespace
}  // namespace keelson::native
