#include "backends/native/replication/sent_snapshot.h"

#include <string>
#include <utility>

#include "api/base/status.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/native/replication/members_snapshot.h"

namespace keelson::native {

namespace {
// Streams the database file into the request body.
class BodyWriter final : public backends::CheckpointTaker {
 public:
  explicit BodyWriter(node::BodySink& sink) : sink_(sink) {}
  bool wanted() override { return !(stopped_ = stopped_ || sink_.aborted()); }
  void begin(uint64_t) override {}
  bool take(std::string_view bytes) override {
    stopped_ = stopped_ || !sink_.write(bytes);
    return !stopped_;
  }
  bool stopped() const { return stopped_; }

 private:
  node::BodySink& sink_;
  bool stopped_ = false;
};

}  // namespace

node::OutgoingSnapshot sent_snapshot(core::Message message,
                                     std::shared_ptr<const backends::CheckpointSource> source,
                                     base::Logger& logger) {
  message.snapshot = members_snapshot(*source);
  const auto write = [source = std::move(source), &logger](node::BodySink& sink) {
    BodyWriter writer(sink);
    const absl::Status status = give_checkpoint(*source, writer);
    if (!status.ok()) {
      KEELSON_LOG(logger, kError, "failed to generate a snapshot for a member",
                  {"error", base::error_text(status)});
    }
    return status.ok() && !writer.stopped();
  };
  return {std::move(message), write};
}

}  // namespace keelson::native
