#include "shim/rpc/large_range.h"

#include <string>
#include <utility>

#include "api/base/wire.h"
#include "api/model/plain_list.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/cursor_sender.h"

namespace keelson::rpc {
namespace {

class LargeRange final : public CursorSender {
 public:
  LargeRange(transport::CallPtr call, base::Logger& logger)
      : CursorSender(std::move(call)), logger_(logger) {}

  // False, without effect, if the transport cannot send parts.
  bool start(const ServiceContext& context, std::unique_ptr<model::RangeCursor> cursor) {
    const model::RangeCursor::Summary all = cursor->summarize();
    if (all.error != model::Error::kNone) {
      fail(*call_, all.error);
      return true;
    }
    append_header(before_keys_, context, all.revision, all.term);
    base::wire::append_bool(after_keys_, 3, all.more);
    base::wire::append_int(after_keys_, 4, all.count);
    if (!call_->begin_parts(before_keys_.size() + all.kvs_bytes + after_keys_.size(),
                            [self = shared_from_this()] { self->pump(); }))
      return false;
    send_from(std::move(cursor));
    return true;
  }

 private:
  base::Payload encode(model::RangeCursor::Chunk chunk) override {
    base::Payload part(std::exchange(before_keys_, {}));
    if (chunk.last) chunk.kvs += after_keys_;
    part.share(base::share_reserved(std::move(chunk.kvs), std::move(chunk.memory)));
    return part;
  }
  // The client learns only that its stream was reset.
  void on_error(model::Error error) override {
    KEELSON_LOG(logger_, kWarn, "aborted a list that does not fit in memory; use pages",
                {"error", model::text_of(error)});
  }

  base::Logger& logger_;
  std::string before_keys_, after_keys_;  // the other fields of the RangeResponse
};

}  // namespace

bool can_answer_in_parts(const model::RangeRequest& request, model::Error error) {
  return (error == model::Error::kResponseExceedsMemory || error == model::Error::kMemoryBusy) &&
         model::is_plain_list(request);
}

void answer_in_parts(ServiceContext& context, transport::CallPtr call, model::RangeRequest request,
                     std::shared_ptr<const void> keep) {
  request.serializable = true;
  request.share_records = false;  // as a whole, it must wait for memory like any other response
  context.store.range_stream(request, [&context, call = std::move(call), request,
                                       keep = std::move(keep)](model::Store::CursorReply reply) {
    if (reply.error != model::Error::kNone) return fail(*call, reply.error);
    if (std::make_shared<LargeRange>(call, context.logger)->start(context, std::move(reply.cursor)))
      return;
    if (call->cancelled()) return fail(*call, model::Error::kCanceled);
    context.store.range_from_disk(request, [&context, call, keep](model::Reply whole) {
      answer(*call, context, std::move(whole));
    });
  });
}

}  // namespace keelson::rpc
