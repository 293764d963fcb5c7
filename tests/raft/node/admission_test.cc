// The traces in cases/ (tests/support/trace_files.h). Held appends may take 100 bytes, and a full
// disk resumes at 50. The commands are:
//
//   member FACT...            what holds from now on, by the names below; all else is false
//   disk enough|not-yet|full  the storage's answer from now on
//   heartbeat, append BYTES, forwarded BYTES
//   propose BYTES [change|for-term N]
//   retry BYTES               a lost proposal
//   release                   all that need not wait any more
//   tick, close               see Admission
//   snapshot-too-large        the disk counts as full for 10 s
//   pass SECONDS              and what has waited for 7 s expires
//
// Each prints its rulings, and then the state if that has changed.
#include "raft/node/admission.h"

#include <gtest/gtest.h>

#include <chrono>
#include <iterator>
#include <set>
#include <sstream>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/support/trace_files.h"

namespace keelson::node {
namespace {

class AdmissionScript final : private SpaceSource {
 public:
  std::string run(const std::string& line) {
    std::istringstream words(line);
    std::string verb;
    words >> verb;
    std::string out = act(verb, words);
    const std::string state = admission_.describe();
    if (std::exchange(shown_, state) != state) absl::StrAppend(&out, "  ", state, "\n");
    return out;
  }

 private:
  Space reserve(size_t, uint64_t) override { return space_; }

  static std::string text(const std::string& what, const Ruling& ruling) {
    static constexpr const char* kVerdicts[] = {"accept", "hold", "drop", "refuse"};
    return absl::StrCat(what, ": ", kVerdicts[static_cast<size_t>(ruling.verdict)], " (",
                        std::string(ruling.name), ")\n");
  }
  static std::string name_of(const Admission::Input& input) {
    if (const auto* batch = std::get_if<OwnBatch>(&input))
      return absl::StrCat(batch->is_retry ? "retry " : "propose ", batch->bytes);
    const auto& message = std::get<core::Message>(input);
    if (message.type == core::MessageType::kHeartbeat) return "heartbeat";
    return absl::StrCat(message.type == core::MessageType::kAppend ? "append " : "forwarded ",
                        core::data_bytes(message.entries));
  }

  std::string act(const std::string& verb, std::istringstream& words) {
    if (verb == "member") return set_member({std::istream_iterator<std::string>(words), {}});
    if (verb == "disk") return set_disk(words);
    if (verb == "release") return release();
    if (verb == "tick") {
      admission_.recheck_full_disk(now_);
      return admission_.admit_tick(member_) ? "tick\n" : "no tick\n";
    }
    if (verb == "close") {
      admission_.close_batch();
      return "";
    }
    if (verb == "snapshot-too-large") {
      admission_.mark_disk_full_until(now_ + std::chrono::seconds(10));
      return "";
    }
    uint64_t number = 0;
    words >> number;
    if (verb == "pass") return pass(std::chrono::seconds(number));
    if (verb == "propose" || verb == "retry") return propose(number, verb == "retry", words);
    return receive(verb, number);
  }

  std::string set_member(const std::set<std::string>& facts) {
    member_ = {.stopped = facts.contains("stopped"),
               .term = Term(2),
               .leads = facts.contains("leads"),
               .sole_voter = facts.contains("sole-voter"),
               .accepts_proposals = !facts.contains("no-leader"),
               .has_unsaved = facts.contains("unsaved"),
               .has_uncommitted = facts.contains("uncommitted"),
               .has_unapplied = facts.contains("unapplied"),
               .log_full = facts.contains("log-full"),
               .store_behind = facts.contains("store-behind"),
               .has_undecided_proposals = facts.contains("undecided")};
    return "";
  }
  std::string set_disk(std::istringstream& words) {
    std::string answer;
    words >> answer;
    space_ = answer == "full" ? Space::kFull : answer == "enough" ? Space::kEnough : Space::kNotYet;
    return "";
  }
  std::string receive(const std::string& verb, uint64_t bytes) {
    static const std::string data(1000, 'v');
    core::Message message;
    message.type = core::MessageType::kHeartbeat;
    if (verb != "heartbeat") {
      EXPECT_TRUE(verb == "append" || verb == "forwarded") << verb;
      message.type = verb == "append" ? core::MessageType::kAppend : core::MessageType::kPropose;
      message.entries.push_back({{}, {}, {}, std::string_view(data).substr(0, bytes)});
    }
    const std::string name = name_of(message);
    return text(name, admission_.offer(message, member_, now_));
  }
  std::string propose(uint64_t bytes, bool is_retry, std::istringstream& words) {
    std::string kind;
    uint64_t term = 0;
    words >> kind >> term;
    OwnBatch batch{{}, bytes, now_, is_retry};
    const auto type = kind == "change" ? core::EntryType::kConfChange : core::EntryType::kNormal;
    batch.proposals.push_back({1, type, std::string(bytes, 'v'), Term(term)});
    if (!is_retry) return text(absl::StrCat("propose ", bytes), admission_.offer(batch, member_));
    admission_.hold_first(std::move(batch));
    return "";
  }
  std::string release() {
    std::string out;
    while (const std::optional<Admission::Released> next = admission_.release_next(member_))
      out += text(name_of(next->input), next->ruling);
    return out.empty() ? "nothing is released\n" : out;
  }
  std::string pass(base::Duration time) {
    now_ = now_ + time;
    std::string out;
    for (const OwnBatch& batch : admission_.expire(now_ + -std::chrono::seconds(7)))
      absl::StrAppend(&out, "propose ", batch.bytes, ": expired\n");
    return out;
  }

  Space space_ = Space::kEnough;
  MemberFacts member_{.term = Term(2), .accepts_proposals = true};
  base::MonotonicTime now_{std::chrono::hours(1)};
  Admission admission_{{.held_append_bytes = 100, .resume_bytes = 50}, *this};
  std::string shown_ = admission_.describe();
};

class AdmissionTrace : public testing::TestWithParam<std::string> {};

TEST_P(AdmissionTrace, IsAsWritten) {
  AdmissionScript script;
  tests::expect_trace(KEELSON_CASES, GetParam(),
                      [&](const std::string& line) { return script.run(line); });
}

INSTANTIATE_TEST_SUITE_P(Node, AdmissionTrace, testing::ValuesIn(tests::trace_names(KEELSON_CASES)),
                         [](const auto& name) { return name.param; });

}  // namespace
}  // namespace keelson::node
