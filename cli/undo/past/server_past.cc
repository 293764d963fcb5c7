#include "cli/undo/past/server_past.h"

#include <algorithm>
#include <map>
#include <utility>

#include "api/base/status.h"
#include "api/model/key_range.h"
#include "api/model/key_row.h"
#include "api/proto/rpc.pb.h"
#include "cli/migrate/live/watch_answers.h"

namespace keelson::undo {
namespace {

// The versions of keys at one revision, as the rows of a database file.
class ListedRows final : public backends::CheckpointReader {
 public:
  void add(const model::KeyValue& kv) {
    model::encode(kv, rows_[model::revision_key(kv.mod, rows_.size())]);
  }

  Index index() const override { return {}; }
  Term term() const override { return {}; }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) override {
    if (bucket != backends::Bucket::kKey) return;
    for (const auto& [row_key, row] : rows_) {
      if (!visit(row_key, row)) return;
    }
  }

 private:
  std::map<std::string, std::string> rows_;
};

Change change_of(const mvccpb::Event& event) {
  const mvccpb::KeyValue& kv = event.kv();
  Change out{.revision = kv.mod_revision(), .key = kv.key()};
  if (event.type() == mvccpb::Event::PUT) {
    out.version = kv.version();
    out.value = kv.value();
  }
  if (event.has_prev_kv()) out.previous = event.prev_kv().value();
  return out;
}

class ServerPast final : public Past {
 public:
  ServerPast(Server& server, std::string prefix) : server_(server), prefix_(std::move(prefix)) {}

  std::string name() const override { return "the server's history"; }
  bool shows_encryption() const override { return false; }

  absl::StatusOr<std::vector<Span>> list_spans(std::vector<std::string>&) override {
    KEELSON_ASSIGN_OR_RETURN(const Revision last, server_.revision(any_key()));
    // No response names the compacted revision, but that of a watch which has failed.
    Revision readable = last, compacted = 0;
    while (compacted + 1 < readable) {
      const Revision middle = compacted + (readable - compacted) / 2;
      const absl::Status status = count_keys(any_key(), "", middle).status();
      if (!status.ok() && !absl::IsOutOfRange(status)) return status;
      (status.ok() ? readable : compacted) = middle;
    }
    return std::vector{Span{readable, last}};
  }

  absl::Status read_base(const Span&, const KeyFilter&, ChangeVisitor) override {
    return absl::OkStatus();
  }

  absl::Status read_changes(const Span& span, const KeyFilter& filter,
                            ChangeVisitor visit) override {
    if (span.first == span.last) return absl::OkStatus();
    // Of all keys, because only the event of the last revision tells that all have arrived.
    etcdserverpb::WatchRequest request = migrate::live::watch_request(span.first + 1);
    request.mutable_create_request()->set_prev_kv(true);
    Revision reached = span.first;
    absl::Status outcome = absl::UnavailableError("the server has ended the watch");
    const absl::Status status = server_.watch(request, [&](const auto& response) {
      for (const mvccpb::Event& event : response.events()) {
        reached = event.kv().mod_revision();
        const bool is_wanted = event.kv().key().starts_with(prefix_) && filter(event.kv().key());
        if (reached > span.last || (is_wanted && !visit(change_of(event)))) {
          outcome = absl::OkStatus();
          return false;
        }
      }
      if (reached == span.last && !response.fragment()) outcome = absl::OkStatus();
      if (response.canceled()) outcome = cancellation(response);
      return !outcome.ok() && !response.canceled();
    });
    if (model::is_transient(status) && is_unchanged({reached, span.last}).value_or(false))
      return absl::OkStatus();
    return status.ok() ? outcome : status;
  }

  absl::Status load(const backup::Target& target, const KeyFilter& filter, migrate::State& state,
                    backup::RestoreReport& point) override {
    KEELSON_ASSIGN_OR_RETURN(const std::vector<Span> spans, list_spans(point.notes));
    KEELSON_ASSIGN_OR_RETURN(point.revision, revision_within(spans.front(), target, name()));
    ListedRows rows;
    KEELSON_RETURN_IF_ERROR(server_.read_keys(
        {prefix_, model::prefix_end(prefix_)}, point.revision,
        [&](const model::KeyValue& kv) { return kv.lease == 0 && filter(kv.key); },
        [&](const model::KeyValue& kv) {
          rows.add(kv);
          return true;
        }));
    return state.install(rows);
  }

 private:
  std::string any_key() const { return prefix_.empty() ? std::string(1, '\0') : prefix_; }

  static absl::Status cancellation(const etcdserverpb::WatchResponse& response) {
    if (response.compact_revision() > 0)
      return absl::OutOfRangeError("the server has compacted its history meanwhile; repeat");
    return absl::FailedPreconditionError("cannot watch all keys: " + response.cancel_reason());
  }

  absl::StatusOr<int64_t> count_keys(const std::string& key, const std::string& end,
                                     Revision revision) {
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    request.set_range_end(end);
    request.set_revision(revision);
    request.set_count_only(true);
    etcdserverpb::RangeResponse response;
    KEELSON_RETURN_IF_ERROR(server_.call(request, response));
    return response.count();
  }

  // A bumped revision has no event, so a watch that waits for it falls silent.
  absl::StatusOr<bool> is_unchanged(const Span& span) {
    const std::string end = model::prefix_end(prefix_);
    etcdserverpb::RangeRequest request;
    request.set_key(any_key());
    request.set_range_end(end);
    request.set_revision(span.last);
    request.set_min_mod_revision(span.first + 1);
    request.set_keys_only(true);
    request.set_limit(1);
    etcdserverpb::RangeResponse written;
    KEELSON_RETURN_IF_ERROR(server_.call(request, written));
    KEELSON_ASSIGN_OR_RETURN(const int64_t before, count_keys(any_key(), end, span.first));
    KEELSON_ASSIGN_OR_RETURN(const int64_t after, count_keys(any_key(), end, span.last));
    return written.kvs().empty() && before == after;
  }

  Server& server_;
  const std::string prefix_;
};

}  // namespace

std::unique_ptr<Past> make_server_past(Server& server, std::string prefix) {
  return std::make_unique<ServerPast>(server, std::move(prefix));
}

}  // namespace keelson::undo
