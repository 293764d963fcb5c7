#include "raft/peer/pipeline.h"

#include <utility>

#include "raft/core/message_codec.h"

namespace keelson::peer {
namespace {

// etcd's.
constexpr int kMostUnderWay = 4;
constexpr size_t kMostWaiting = 64;

// The message that crosses this limit is still queued, so any size can be sent.
constexpr size_t kMaxWaitingBytes = size_t{64} << 20;
constexpr size_t kLongestAnswer = 64 << 10;

}  // namespace

std::string verdict(const Contact& member, const base::HttpResult& result) {
  if (!result.error.empty()) return result.error;
  const base::HttpResponse& response = result.response;
  if (response.status == 204) return "";
  // With this status etcd 3.6 also refuses what is for a member that was here before it.
  if (response.status == 403 && response.body.find("removed member") != std::string::npos)
    member.shared.gate.node().on_removed();
  return "it answered " + std::to_string(response.status) + " " +
         response.body.substr(0, response.body.find('\n'));
}

bool Pipeline::send(const core::Message& message) {
  std::string body;
  core::encode(message, body);
  {
    const base::Lock lock(mutex_);
    if (stopped_) return true;
    if (under_way_ == kMostUnderWay) {
      size_t bytes = 0;
      for (const std::string& each : waiting_) bytes += each.size();
      if (waiting_.size() == kMostWaiting || bytes >= kMaxWaitingBytes) return false;
      waiting_.push_back(std::move(body));
      return true;
    }
    ++under_way_;
  }
  post(std::move(body));
  return true;
}

void Pipeline::post(std::string message) {
  const std::optional<Contact::Address> address = member_->address();
  if (!address) return on_answer({}, {"it has no usable peer URL", {}});
  base::HttpAsk ask = member_->ask(*address, "POST", "/raft");
  ask.request.headers.emplace_back("content-type", "application/protobuf");
  member_->figures.sent_bytes.add(message.size());
  ask.request.body = std::move(message);
  base::ask(*member_->shared.client, std::move(ask), kLongestAnswer,
            [self = shared_from_this(), at = *address](const base::HttpResult& result) {
              self->on_answer(at, result);
            });
}

void Pipeline::on_answer(const Contact::Address& address, const base::HttpResult& result) {
  if (const std::string error = verdict(*member_, result); error.empty()) {
    member_->on_heard();
  } else {
    member_->failed_at(address);
    member_->on_failed("write pipeline", error);
    member_->figures.sent_failures.add();
    member_->shared.gate.node().on_unreachable(member_->id);
  }
  std::string next;
  {
    const base::Lock lock(mutex_);
    if (waiting_.empty()) {
      --under_way_;
      return;
    }
    next = std::move(waiting_.front());
    waiting_.pop_front();
  }
  post(std::move(next));
}

void Pipeline::stop() {
  const base::Lock lock(mutex_);
  stopped_ = true;
  waiting_.clear();
}

}  // namespace keelson::peer
