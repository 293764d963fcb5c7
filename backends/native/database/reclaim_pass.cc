#include "backends/native/database/reclaim_pass.h"

#include <algorithm>
#include <cerrno>
#include <limits>
#include <optional>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"

namespace keelson::native {

using backends::Bucket;

namespace {
// A step writes the branches above its whole window again, and holds the IDs of its rows.
constexpr size_t kMaxWindowLeaves = 4096, kMaxWindowRows = 65536;

bool is_mostly_padding(const bbolt::Child& leaf) {
  return leaf.bytes < leaf.pages * bbolt::kPageSize / 8 * 7;
}

model::RowId row_id(std::string_view key) {
  return model::parse_row_id(key).value_or(model::RowId{});
}
}  // namespace

ReclaimPass::ReclaimPass(const backends::CheckpointSource& source, bool shrinks)
    : finished_row_(backends::find_row(source, Bucket::kMeta, kFinishedCompactionRow).value_or("")),
      compacted_(finished_row_.empty() ? -1 : row_id(finished_row_).main),
      shrinks_(shrinks) {}

values::RowRange ReclaimPass::Window::rows(size_t leaf) const {
  constexpr model::RowId kEnd{std::numeric_limits<Revision>::max(), 0};
  return {row_id(leaves[leaf].first_key),
          leaf + 1 < leaves.size() ? row_id(leaves[leaf + 1].first_key) : kEnd};
}

size_t ReclaimPass::Window::live_rows(size_t leaf) const {
  const auto [from, to] = rows(leaf);
  return std::ranges::lower_bound(live, to) - std::ranges::lower_bound(live, from);
}

ReclaimPass::Window ReclaimPass::window(const FileContents& contents,
                                        const backends::CheckpointSource& source) const {
  Window out{contents.pages.large.leaves(), next_leaf_, next_leaf_};
  const size_t last = std::min(out.leaves.size(), out.begin + kMaxWindowLeaves);
  for (size_t rows = 0; out.end < last && rows < kMaxWindowRows;)
    rows += out.leaves[out.end++].elements;
  if (out.begin == out.end || out.rows(out.begin).from.main > compacted_) return out;
  const model::RowId to = out.rows(out.end - 1).to;
  source.key_row_ids(out.rows(out.begin).from.main, [&](model::RowId row) {
    const bool within = row < to && row.main <= contents.revision;
    if (within) out.live.push_back(row);
    return within;
  });
  return out;
}

bool ReclaimPass::has_dead_rows(const Window& window, size_t leaf) const {
  return window.rows(leaf).from.main <= compacted_ &&
         window.live_rows(leaf) < window.leaves[leaf].elements;
}

bool ReclaimPass::is_dead(const Window& window, size_t leaf) const {
  return window.rows(leaf).to.main <= compacted_ && window.live_rows(leaf) == 0;
}

// Which leaves must be replaced. Ends the window after `max_bytes` of them.
std::vector<bool> ReclaimPass::choose(Window& window, uint64_t evacuate_from,
                                      uint64_t max_bytes) const {
  std::vector<bool> chosen;
  uint64_t bytes = 0;
  size_t leaf = window.begin;
  for (; leaf < window.end && bytes < max_bytes; ++leaf) {
    const bool follows_chosen = !chosen.empty() && chosen.back();
    const bool joins =
        is_mostly_padding(window.leaves[leaf]) &&
        (follows_chosen || (leaf + 1 < window.end && is_mostly_padding(window.leaves[leaf + 1])));
    chosen.push_back(joins || has_dead_rows(window, leaf));
    const bool copied = chosen.back() || window.leaves[leaf].page >= evacuate_from;
    if (copied && !is_dead(window, leaf)) bytes += window.leaves[leaf].pages * bbolt::kPageSize;
  }
  window.end = leaf;
  return chosen;
}

// The stored bytes are copied as they are, encrypted or not.
absl::Status ReclaimPass::copy(const Window& window, size_t leaf, base::File& file,
                               bbolt::Transaction& transaction, Moves& moves) const {
  moves.replaced.push_back(window.rows(leaf));
  if (is_dead(window, leaf)) return absl::OkStatus();
  std::string image;
  std::vector<bbolt::Element> rows;
  moves.damage = bbolt::read_page(file, window.leaves[leaf], image);
  if (moves.damage.ok()) moves.damage = bbolt::parse_page(image, bbolt::kLeafFlag, rows);
  if (!moves.damage.ok()) return base::io_error(EIO, "reading a leaf");
  for (const bbolt::Element& row : rows) {
    const model::RowId id = row_id(row.key);
    if (id.main <= compacted_ && !std::ranges::binary_search(window.live, id)) continue;
    KEELSON_RETURN_IF_ERROR(transaction.add(row.key, row.value));
  }
  return absl::OkStatus();
}

StepResult ReclaimPass::replace(const Window& window, const std::vector<bool>& chosen,
                                uint64_t evacuate_from, DatabaseFile& file, PacedFile& out) const {
  Moves moves;
  const auto placed = [&](std::string_view key, uint64_t offset, size_t size) {
    const model::RowId id = row_id(key);
    moves.places.push_back({id.main, id.sub, static_cast<uint32_t>(size), offset});
  };
  std::optional<bbolt::Transaction> transaction;
  absl::Status error = file.begin(out, placed, transaction);
  if (!error.ok()) return StepResult::of(error);
  transaction->begin_splice(bucket_name(Bucket::kKey), window.begin, window.end);
  for (size_t i = window.begin; i < window.end && error.ok(); ++i) {
    const bbolt::Child& leaf = window.leaves[i];
    const bool moves_down =
        leaf.page >= evacuate_from && transaction->lowest_fit(leaf.pages) < leaf.page;
    if (chosen[i - window.begin] || moves_down) {
      error = copy(window, i, out, *transaction, moves);
    } else {
      transaction->keep_leaf(i);
    }
  }
  if (error.ok()) transaction->end_bucket();
  error = file.commit(*transaction, out, 0, std::move(error));
  if (!moves.damage.ok())
    return {Outcome::kFailed, absl::DataLossError(base::error_text(moves.damage))};
  if (error.ok()) file.rows()->move(moves.replaced, moves.places, file.contents()->pages.txid);
  return StepResult::of(error);
}

StepResult ReclaimPass::step(DatabaseFile& file, const backends::CheckpointSource& source,
                             PacedFile& out, uint64_t max_bytes) {
  KEELSON_CHECK(!done_ && file.contents() != nullptr, "the pass is under way");
  const FileContents& contents = *file.contents();
  Window leaves = window(contents, source);
  // After the walk, since a later compaction may begin to remove rows at any time.
  if (source.removed_through() > contents.compacted) return {Outcome::kNeedsCheckpoint};
  const uint64_t used = contents.pages.used_pages();
  const uint64_t evacuate_from = shrinks_ ? used + used / 32 : UINT64_MAX;
  const std::vector<bool> chosen = choose(leaves, evacuate_from, max_bytes);
  const size_t after_window = leaves.leaves.size() - leaves.end;
  if (shrinks_ || std::ranges::count(chosen, true) > 0) {
    StepResult result = replace(leaves, chosen, evacuate_from, file, out);
    if (!result.done()) return result;
  }
  next_leaf_ = contents.pages.large.leaves().size() - after_window;
  done_ = after_window == 0;
  if (!done_) return {};
  file.rows()->forget_removed();
  if (!finished_row_.empty()) file.set_finished_compaction(finished_row_);
  if (shrinks_) file.relocate_small_buckets();
  return {};
}

}  // namespace keelson::native
