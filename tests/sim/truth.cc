#include "tests/sim/truth.h"

#include <algorithm>
#include <cctype>
#include <utility>

namespace keelson::sim {

namespace {
uint64_t digest(std::string_view bytes) {
  uint64_t out = 0xcbf29ce484222325;
  for (const char c : bytes) out = (out ^ static_cast<uint8_t>(c)) * 0x100000001b3;
  return out;
}

std::vector<Change> changes_of(const model::RevisionEvents& revision) {
  std::vector<Change> out;
  for (const model::Event& event : revision.events) {
    const model::Record& record = *event.record;
    const bool deleted = event.type == model::EventType::kDelete;
    out.push_back({record.mod(), record.create(), std::string(record.key()),
                   std::string(record.value()), deleted, deleted ? 0 : record.lease()});
  }
  return out;
}

// The write that a value begins with the number of; 0: none.
uint64_t write_of(const Change& change) {
  uint64_t out = 0;
  for (const char c : change.value) {
    if (std::isdigit(static_cast<unsigned char>(c)) == 0) break;
    out = out * 10 + static_cast<uint64_t>(c - '0');
  }
  return out;
}
}  // namespace

void Truth::leads(MemberId leader, Term term) {
  if (leader == MemberId()) return;
  const auto [known, is_new] = leaders_.emplace(term, leader);
  if (known->second != leader) {
    trace_.fault("term " + std::to_string(term.value()) + " has two leaders");
  }
}

void Truth::committed(std::span<const backends::LogEntry> entries) {
  for (const backends::LogEntry& entry : entries) {
    const Entry told{entry.term, digest(entry.data)};
    const auto [known, is_new] = entries_.emplace(entry.index, told);
    if (entry.membership != nullptr &&
        entry.membership->kind == model::MembershipChange::Kind::kRemove) {
      removed_.insert(entry.membership->member);
    }
    if (known->second.term != told.term || known->second.data != told.data) {
      trace_.fault("entry " + std::to_string(entry.index.value()) + " of term " +
                   std::to_string(known->second.term.value()) + " was committed, and now one of " +
                   std::to_string(told.term.value()));
    }
    if (is_new && entry.kind == backends::EntryKind::kCommand) {
      for (const auto& listener : on_command) listener(entry.index, entry.data);
    }
  }
}

void Truth::shown(std::span<const model::RevisionEvents> batch) {
  for (const model::RevisionEvents& revision : batch) {
    std::vector<Change> changes = changes_of(revision);
    if (revision.revision > latest() + 1) {
      return trace_.fault("revision " + std::to_string(revision.revision) + " is shown, and " +
                          std::to_string(latest() + 1) + " never was");
    }
    if (revision.revision == latest() + 1) {
      add(revision.revision, std::move(changes));
    } else if (this->changes(revision.revision) != changes) {
      trace_.fault("revision " + std::to_string(revision.revision) + " differs between members");
    }
  }
}

void Truth::recovered(model::Store& store) {
  const Revision published = store.published_revision();
  // Some of what is known already is looked at again.
  Revision from = std::min(latest() + 1, std::max<Revision>(2, published - 20));
  from = std::max(from, store.compacted_revision() + 1);
  while (from <= published) {
    model::HistoryRequest request{from,  published, {std::string_view("\0", 1), {}},
                                  false, 1000,      1000};
    request.range.end = std::string_view("\0", 1);
    const model::HistoryChunk chunk = store.history(request);
    if (chunk.error != model::Error::kNone) return;
    shown(chunk.revisions);
    from = chunk.next;
  }
}

void Truth::add(Revision revision, std::vector<Change> changes) {
  for (const Change& change : changes) {
    keys_[change.key].push_back(change);
    const uint64_t number = change.deleted ? 0 : write_of(change);
    if (number == 0) continue;
    Write& write = writes_.at(number);
    if (write.refused) trace_.fault("a write was refused and done: " + change.value);
    if (write.done != 0 && write.done != revision) {
      trace_.fault("a write was done twice: " + change.value);
    }
    write.done = revision;
  }
  revisions_.push_back(std::move(changes));
}

void Truth::refused(uint64_t write) {
  writes_.at(write).refused = true;
  if (writes_.at(write).done != 0) {
    trace_.fault("a write was done and refused: " + std::to_string(write));
  }
}

const Change* Truth::live(const std::string& key, Revision revision) const {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return nullptr;
  const std::vector<Change>& all = found->second;
  const auto after = std::ranges::upper_bound(all, revision, {}, &Change::mod);
  if (after == all.begin()) return nullptr;
  const Change& last = *std::prev(after);
  return last.deleted ? nullptr : &last;
}

std::vector<const Change*> Truth::live_all(const std::string& prefix, Revision revision) const {
  std::vector<const Change*> out;
  for (auto at = keys_.lower_bound(prefix); at != keys_.end() && at->first.starts_with(prefix);
       ++at) {
    if (const Change* change = live(at->first, revision)) out.push_back(change);
  }
  return out;
}

}  // namespace keelson::sim
