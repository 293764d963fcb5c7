// raft_member SELF CLUSTER PORT TLS ID=URL...: a member of an etcd cluster that has a log in memory
// and no store behind it. Ids are hexadecimal; URLs are the other members'. TLS is "none" or
// CERT,KEY,CA, the files of a certificate and of who signs the members'. compat/peers puts it
// beside a real etcd.
//
// It says what happens, a line each:
//
//   committed INDEX       it has the log up to there
//   snapshot INDEX BYTES  it got the database file of another member
//   leader ID             whom it follows; its own id if it leads
//   read                  a read that it asked for is linearizable
//   removed               it was removed from the cluster
//
// and does what it is told on its input, until that ends:
//
//   read                  asks the leader for a linearizable read
//   propose HEX           proposes an entry
//   transfer ID           hands its leadership over
#include <charconv>
#include <condition_variable>
#include <deque>
#include <functional>
#include <iostream>
#include <sstream>

#include "api/base/bytes.h"
#include "api/base/hex.h"
#include "raft/core/codec.h"
#include "raft/core/raft.h"
#include "tests/raft/peer/wired_member.h"

namespace {

using namespace keelson;

constexpr auto kTick = std::chrono::milliseconds(100);

uint64_t from_hex(std::string_view text) {
  uint64_t out = 0;
  (void)std::from_chars(text.data(), text.data() + text.size(), out, 16);
  return out;
}

void say(const std::string& line) {
  std::cout << line << std::endl;
}

// Everything that happens, one after another on one thread.
class Tasks {
 public:
  void add(std::function<void()> task) {
    const std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
    changed_.notify_one();
  }
  // Runs the next one, and waits for it no longer than `most`. False: there was none.
  bool run_next(base::Duration most) {
    std::unique_lock lock(mutex_);
    if (!changed_.wait_for(lock, most, [this] { return !tasks_.empty(); })) return false;
    const std::function<void()> task = std::move(tasks_.front());
    tasks_.pop_front();
    lock.unlock();
    task();
    return true;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::function<void()>> tasks_;
};

class Member final : public node::Inbound {
 public:
  Member(MemberId self, node::Network& network)
      : raft_(config_of(self), {}, *random_), network_(network) {}

  void run() {
    base::MonotonicTime next_tick = clock_.now();
    while (!over_) {
      const base::Duration left = next_tick - clock_.now();
      if (left.count() <= 0 || !tasks_.run_next(left)) {
        raft_.tick();
        next_tick = clock_.now() + kTick;
      }
      while (act(raft_.output())) continue;
    }
  }

  void end() {
    tasks_.add([this] { over_ = true; });
  }
  void obey(const std::string& command, const std::string& argument) {
    tasks_.add([=, this] {
      if (command == "read") raft_.read_index(++reads_);
      if (command == "transfer") raft_.transfer_leadership(MemberId(from_hex(argument)));
      if (command != "propose") return;
      const auto data = std::make_shared<std::string>(base::bytes_from_hex(argument));
      raft_.propose({{Term(), Index(), core::EntryType::kNormal, *data, false, data}});
    });
  }

 private:
  static core::Config config_of(MemberId self) {
    core::Config out;
    out.self = self;
    return out;
  }

  // The duties of raft/core/output.h, for a log that is nowhere else. False: there were none.
  bool act(core::Output output) {
    const bool commits = output.committed_from <= output.committed_to;
    const bool any = commits || output.needs_save() || !output.messages.empty() ||
                     !output.messages_after_save.empty() || !output.reads.empty();
    if (!output.fatal_error.empty()) {
      say("fault " + output.fatal_error);
      std::exit(1);
    }
    for (const core::Message& message : output.messages) {
      if (message.type == core::MessageType::kSnapshot) raft_.report_snapshot(message.to, Index());
    }
    std::erase_if(output.messages, [](const core::Message& message) {
      return message.type == core::MessageType::kSnapshot;
    });
    network_.send(std::move(output.messages));
    raft_.report_saved(output.mark);
    network_.send(std::move(output.messages_after_save));
    if (commits) apply(output);
    for (size_t i = 0; i < output.reads.size(); ++i) say("read");
    if (raft_.leader() != leader_) {
      leader_ = raft_.leader();
      say("leader " + base::hex_id(leader_.value()));
    }
    return any;
  }

  void apply(const core::Output& output) {
    for (Index i = output.committed_from; i <= output.committed_to; i = i.next()) {
      const core::Entry& entry = raft_.log().at(i);
      core::ConfChange change;
      if (entry.type == core::EntryType::kConfChange && core::decode(entry.data, change))
        raft_.apply_conf_change(&change);
    }
    raft_.report_applied(output.committed_to);
    say("committed " + std::to_string(output.committed_to.value()));
  }

  // Counts the database file.
  class Intake final : public node::IncomingSnapshot {
   public:
    Intake(Member& member, core::Message message) : member_(member), message_(std::move(message)) {}
    bool write(std::string_view chunk) override {
      bytes_ += chunk.size();
      return true;
    }
    void finish(base::Done<absl::Status> done) override {
      say("snapshot " + std::to_string(message_.snapshot->index.value()) + " " +
          std::to_string(bytes_));
      member_.on_message(std::move(message_));
      std::move(done)(absl::OkStatus());
    }

   private:
    Member& member_;
    core::Message message_;
    size_t bytes_ = 0;
  };

  void on_message(core::Message message) override {
    tasks_.add([this, message = std::move(message)] { raft_.step(message); });
  }
  std::unique_ptr<node::IncomingSnapshot> on_snapshot(core::Message message) override {
    return std::make_unique<Intake>(*this, std::move(message));
  }
  void on_unreachable(MemberId member) override {
    tasks_.add([=, this] { raft_.report_unreachable(member); });
  }
  void on_snapshot_sent(MemberId, Index, bool) override {}
  void on_removed() override { say("removed"); }

  const std::unique_ptr<base::Random> random_ = os::make_system_random();
  os::SystemClock clock_;
  core::Raft raft_;
  node::Network& network_;
  Tasks tasks_;
  bool over_ = false;
  MemberId leader_;
  uint64_t reads_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  if (arguments.size() < 4) {
    std::cout << "usage: raft_member SELF CLUSTER PORT TLS ID=URL..." << std::endl;
    return 2;
  }
  const MemberId self(from_hex(arguments[0]));
  const std::vector<std::string> files = peer::split_urls(arguments[3]);
  peer::WiredTls tls;
  if (files.size() == 3) tls = {files[0], files[1], files[2]};
  peer::WiredMember wired({self, ClusterId(from_hex(arguments[1])), {}},
                          static_cast<uint16_t>(std::stoi(arguments[2])), tls);
  for (size_t i = 4; i < arguments.size(); ++i) {
    const size_t sign = arguments[i].find('=');
    wired.network().set_member(MemberId(from_hex(arguments[i].substr(0, sign))),
                               {arguments[i].substr(sign + 1)});
  }
  Member member(self, wired.network());
  wired.start(member);
  const auto input = wired.threads.start("input", [&] {
    for (std::string line; std::getline(std::cin, line);) {
      std::string command, argument;
      std::istringstream(line) >> command >> argument;
      member.obey(command, argument);
    }
    member.end();
  });
  member.run();
  wired.stop();
  return 0;
}
