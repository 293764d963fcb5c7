#include "cli/migrate/live/watch_answers.h"

#include <utility>

#include "api/proto/rpc.pb.h"

namespace keelson::migrate::live {

pb::WatchRequest watch_request(Revision from) {
  pb::WatchRequest request;
  pb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(std::string(1, '\0'));  // "\0" to "\0" means all keys
  create.set_range_end(create.key());
  create.set_start_revision(from);
  create.set_fragment(true);
  return request;
}

WatchAnswers::Verdict WatchAnswers::take(const pb::WatchResponse& response, const Sink& sink) {
  const auto flush = [&] {
    return current_.changes.empty() ||
           sink({current_.revision, std::exchange(current_.changes, {})});
  };
  for (const mvccpb::Event& event : response.events()) {
    const mvccpb::KeyValue& kv = event.kv();
    if (kv.mod_revision() < current_.revision || kv.mod_revision() <= 0) return Verdict::kMalformed;
    if (kv.mod_revision() != current_.revision && !flush()) return Verdict::kEnough;
    current_.revision = kv.mod_revision();
    current_.changes.push_back(
        {event.type() == mvccpb::Event::DELETE, kv.key(), kv.value(), kv.lease()});
  }
  reason_ = response.cancel_reason();
  if (response.compact_revision() > 0) return Verdict::kCompacted;
  if (response.canceled()) return Verdict::kCancelled;
  return response.fragment() || flush() ? Verdict::kMore : Verdict::kEnough;
}

}  // namespace keelson::migrate::live
