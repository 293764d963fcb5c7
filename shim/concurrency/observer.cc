#include "shim/concurrency/observer.h"

#include <utility>

#include "shim/concurrency/queue_keys.h"

namespace keelson::concurrency {

Observer::Observer(Environment& environment, transport::CallPtr call,
                   const v3electionpb::LeaderRequest& request)
    : Operation(environment, std::move(call)), first_(first_in_queue(request.name())) {}

void Observer::cancel() {
  finish(status_of(model::Error::kStopped));
}

void Observer::on_writable() {
  if (std::exchange(paused_, false)) run();
}

// etcd ends the stream without an error if it may not read the election.
void Observer::fail(const absl::Status& status) {
  finish(absl::IsUnavailable(status) ? status : absl::OkStatus());
}

void Observer::run() {
  stop_watching();
  read(first_, [this](const etcdserverpb::RangeResponse& response) {
    if (!response.kvs().empty()) return follow(response.header(), response.kvs(0));
    has_leader_ = false;
    const Revision next = response.header().revision() + 1;
    start_watching({{.key = first_.key(), .end = first_.range_end(), .start = next}},
                   {.needs_leader = requires_leader()});
  });
}

void Observer::on_watch(const etcdserverpb::WatchResponse& response) {
  if (response.canceled()) return run();
  for (const mvccpb::Event& event : response.events()) {
    if (event.type() == mvccpb::Event::DELETE) return run();
    if (!has_leader_) {
      etcdserverpb::ResponseHeader header = response.header();
      header.set_revision(event.kv().mod_revision());
      return follow(header, event.kv());
    }
    send(response.header(), event.kv());
    if (paused_) return;
  }
}

void Observer::follow(const etcdserverpb::ResponseHeader& header, const mvccpb::KeyValue& leader) {
  has_leader_ = true;
  start_watching({{.key = leader.key(), .start = header.revision() + 1}},
                 {.needs_leader = requires_leader()});
  send(header, leader);
}

void Observer::send(const etcdserverpb::ResponseHeader& header, const mvccpb::KeyValue& leader) {
  constexpr size_t kHighWaterBytes = 1 << 20;  // the transport's, so on_writable() will follow
  if (leader.mod_revision() == sent_revision_ && leader.key() == sent_key_) return;
  sent_key_ = leader.key();
  sent_revision_ = leader.mod_revision();
  v3electionpb::LeaderResponse response;
  *response.mutable_header() = header;
  *response.mutable_kv() = leader;
  call_->send(base::Payload(response.SerializeAsString()));
  paused_ = call_->queued_bytes() >= kHighWaterBytes;
  if (paused_) stop_watching();
}

}  // namespace keelson::concurrency
