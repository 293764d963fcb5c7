#include "cli/undo/past/earlier_deletions.h"

#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"
#include "api/base/status.h"
#include "backends/transfer/history/history.h"
#include "cli/undo/plan/derived.h"

namespace keelson::undo {
namespace {

// How long before its namespace an object may be deleted as a part of the same mistake.
constexpr absl::Duration kSameMistake = absl::Minutes(10);

bool has_object(const Entries& entries, const std::string& key) {
  const Entry* entry = find_entry(entries, key);
  return entry != nullptr && !entry->is_terminating();
}

class EarlierChanges {
 public:
  explicit EarlierChanges(const States& states) : states_(states) {}

  void add(const history::Row& row) {
    const std::optional<kubernetes::ObjectKey> object = states_.parse(row.key);
    if (!object) return;
    row.kind == history::ChangeKind::kDeleted ? add_deletion(row, *object)
                                              : add_write(row, *object);
  }

  std::string describe() const {
    if (deletions_.empty()) return "";
    const auto first = std::ranges::min_element(deletions_, {}, &Revisions::value_type::second);
    const std::string out =
        absl::StrCat("this does not bring back what was deleted shortly before: ",
                     summarize(first->first, deletions_.size()),
                     ". For that, pass --to-revision=", first->second);
    const Revisions lost = writes_after(first->second);
    if (lost.empty()) return out;
    return out + ", which loses the later writes of " +
           summarize(lost.begin()->first, lost.size()) +
           ". To keep those, undo each deleted object alone before this";
  }

  std::optional<Revision> before_unfinished() const {
    return unfinished_ && writes_after(*unfinished_).empty() ? unfinished_ : std::nullopt;
  }

 private:
  using Revisions = std::map<std::string, Revision>;

  Revisions writes_after(Revision revision) const {
    Revisions out = writes_;
    std::erase_if(out, [&](const auto& write) { return write.second <= revision; });
    return out;
  }

  void add_deletion(const history::Row& row, const kubernetes::ObjectKey& object) {
    const bool is_routine = row.is_owned;
    const bool has_known_start = row.revision_before != 0;
    if (is_routine || !has_known_start) return;
    // Even if it is back, so that the repeat of an interrupted undo goes back as far.
    const Entry* past = find_entry(states_.past, row.key);
    if (!unfinished_ && past != nullptr && past->is_terminating())
      unfinished_ = row.revision_before;
    // A namespace or a definition that was created again lacks its objects.
    const bool is_replaced = !object.is_container() && (has_object(states_.past, row.key) ||
                                                        has_object(states_.live, row.key));
    if (!is_replaced) deletions_.try_emplace(row.key, row.revision_before);
  }

  void add_write(const history::Row& row, const kubernetes::ObjectKey& object) {
    if (row.is_back) deletions_.erase(row.key);
    const bool is_worth_keeping =
        !object.is_container() && has_object(states_.past, row.key) &&
        derivation_of(states_.past, states_.root, row.key) == Derivation::kNone;
    if (is_worth_keeping) writes_[row.key] = row.revision;
  }

  std::string summarize(const std::string& key, size_t count) const {
    return states_.describe(key) + (count > 1 ? absl::StrCat(" and ", count - 1, " more") : "");
  }

  const States& states_;
  Revisions deletions_;                 // the revision before each began
  Revisions writes_;                    // the last one of each key
  std::optional<Revision> unfinished_;  // before the first deletion that was still going on
};

}  // namespace

absl::StatusOr<EarlierDeletions> find_earlier_deletions(history::ChangeSource& past,
                                                        const States& states,
                                                        const std::vector<std::string>& namespaces,
                                                        const Moment& moment,
                                                        const ValueReader& values) {
  if (namespaces.empty()) return EarlierDeletions();
  history::HistoryOptions options{.selection = {.root = states.root, .namespaces = namespaces}};
  if (moment.time) options.since = *moment.time - kSameMistake;
  options.until = moment.time;
  EarlierChanges changes(states);
  const auto add = [&](const history::Row& row) {
    if (row.revision <= moment.revision) changes.add(row);
  };
  KEELSON_RETURN_IF_ERROR(history::read_history(past, options, values, add).status());
  return EarlierDeletions{changes.describe(), changes.before_unfinished()};
}

}  // namespace keelson::undo
