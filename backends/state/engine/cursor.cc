#include "backends/state/engine/cursor.h"

#include <limits>

#include "api/base/check.h"

namespace keelson::engine {

Cursor::Cursor(const std::unique_ptr<StateMachine>& machine, const model::RangeRequest& request,
               Evicted evicted)
    : machine_(machine),
      opened_on_(machine.get()),
      evicted_(evicted),
      next_key_(request.key),
      end_(request.range_end),
      columns_(columns_of(request)),
      count_only_(request.count_only),
      sort_target_(request.sort_target) {
  left_ = request.limit > 0 ? static_cast<uint64_t>(request.limit)
                            : std::numeric_limits<uint64_t>::max();
}

model::Error Cursor::open(Revision asked) {
  Epochs::Pin pin = machine_->pin();
  const View& view = machine_->view();
  header_ = view.state.revision;
  model::Error error = resolve_revision(view.state, asked, revision_);
  if (error != model::Error::kNone) return error;
  count_ = count_at(view.state, {next_key_, end_}, revision_);
  return count_only_ || sort_target_ == model::SortTarget::kKey ? error : sort_keys(view.state);
}

model::Error Cursor::sort_keys(const Snapshot& state) {
  model::RangeRequest request;
  request.key = next_key_;
  request.range_end = end_;
  request.revision = revision_;
  request.sort_target = sort_target_;
  if (left_ < static_cast<uint64_t>(count_)) request.limit = static_cast<int64_t>(left_);
  request.keys_only = true;
  RangeResult result;
  ValueLoader values(machine_->cache(), Evicted::kLoad);
  const model::Error error = evaluate(state, request, values, result);
  if (!values.reserve(static_cast<int64_t>(result.records.size() * sizeof(std::string))))
    return values.error();
  sorted_keys_memory_ = values.take_memory();
  sorted_keys_.reserve(result.records.size());
  for (const model::Record* record : result.records) sorted_keys_.emplace_back(record->key());
  return error == model::Error::kNone ? values.error() : error;
}

model::RangeCursor::Summary Cursor::summarize() {
  constexpr uint64_t kKeysPerStep = 4096;
  KEELSON_CHECK(sort_target_ == model::SortTarget::kKey && returned_ == 0, "as summarize() says");
  const Epochs::Pin pin = machine_->pin();
  const View& view = machine_->view();
  if (machine_.get() != opened_on_ || revision_ < view.state.compact)
    return {.error = model::Error::kCompacted};
  const auto all = static_cast<uint64_t>(count_only_ ? 0 : count_);
  Summary out{.revision = header_, .term = view.term, .more = all > left_, .count = count_};
  std::string from = next_key_;
  for (uint64_t left = std::min(all, left_); left > 0;) {
    absl::InlinedVector<const model::Record*, 4> records;
    collect(view.state, {from, end_}, revision_, std::min(left, kKeysPerStep), records);
    KEELSON_CHECK(!records.empty(), "the range has as many keys as were counted");
    for (const model::Record* record : records) out.kvs_bytes += encoded_size(*record, columns_);
    left -= records.size();
    from.assign(records.back()->key()).push_back('\0');
  }
  return out;
}

model::RangeCursor::Chunk Cursor::read(size_t max_keys, size_t max_bytes, Evicted evicted,
                                       ValueLoader::IfBusy if_busy) {
  Chunk chunk;
  Epochs::Pin pin = machine_->pin();
  const View& view = machine_->view();
  chunk.term = view.term;
  if (machine_.get() != opened_on_ || revision_ < view.state.compact) {
    chunk.error = model::Error::kCompacted;
    return chunk;
  }
  uint64_t want =
      count_only_ ? 0 : std::min<uint64_t>({std::max<size_t>(1, max_keys), left_, kMaxKeys});
  absl::InlinedVector<const model::Record*, 4> records;
  if (sort_target_ != model::SortTarget::kKey) {
    for (size_t i = returned_; i < sorted_keys_.size() && records.size() < want; ++i) {
      records.push_back(find_live(view.state, sorted_keys_[i], revision_));
    }
  } else if (want > 0) {
    // One key more than is given tells whether this is the last chunk.
    collect(view.state, {next_key_, end_}, revision_, want + 1, records);
  }
  size_t given = 0;
  size_t size = 0;
  while (given < std::min<size_t>(want, records.size()) && (given == 0 || size < max_bytes)) {
    size += encoded_size(*records[given++], columns_);
  }
  const bool more = sorted_keys_.empty() ? records.size() > given
                                         : returned_ + given < static_cast<uint64_t>(count_);
  ValueLoader values(machine_->cache(), evicted, if_busy);
  if (columns_ == Columns::kAll ? values.admit({records.data(), given}, /*is_page=*/more)
                                : values.reserve(static_cast<int64_t>(size))) {
    chunk.kvs.reserve(size);
    for (size_t i = 0; i < given; ++i) append(*records[i], columns_, values, chunk.kvs);
  }
  chunk.error = values.error();
  if (chunk.error != model::Error::kNone) return chunk;
  chunk.memory = values.take_memory();
  chunk.keys = given;
  left_ -= given;
  returned_ += given;
  chunk.last = count_only_ || !more || left_ == 0;
  if (chunk.last) {
    chunk.revision = header_;
    chunk.more = more;
    chunk.count = count_;
  } else {
    next_key_.assign(records[given - 1]->key());
    next_key_.push_back('\0');
  }
  return chunk;
}

}  // namespace keelson::engine
