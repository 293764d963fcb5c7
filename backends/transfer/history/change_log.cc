#include "backends/transfer/history/change_log.h"

#include <algorithm>
#include <utility>

namespace keelson::history {
namespace {

using kubernetes::FieldManager;

// The garbage collector follows an owner within seconds, long before so many others are deleted.
constexpr size_t kMaxDeletedOwners = 10'000;
constexpr size_t kMaxHeldRows = 5'000, kMaxHeldBytes = size_t{16} << 20;

// The newest entry that the previous version lacks. An object that was restored has old entries,
// none of which is the author.
const FieldManager* find_author(const std::vector<FieldManager>& managers,
                                const std::vector<FieldManager>& previous,
                                std::optional<absl::Time> time) {
  const FieldManager* out = nullptr;
  for (const FieldManager& manager : managers) {
    const bool is_old = time && manager.time < *time - backup::kMaxClockSkew;
    if (is_old || std::ranges::count(previous, manager) > 0) continue;
    if (out == nullptr || manager.time >= out->time) out = &manager;
  }
  return out;
}

size_t value_bytes(const Row& row) {
  return row.old_value && row.new_value ? row.old_value->size() + row.new_value->size() : 0;
}

}  // namespace

bool ChangeLog::reads(std::string_view key) const {
  const Selection& selection = options_.selection;
  if (selection.matches(key)) return options_.every_change || !selection.is_noise(key);
  return selection.is_related(key) && !selection.is_noise(key);
}

void ChangeLog::reset() {
  versions_.clear();
  deleted_owners_.clear();
  deleted_order_.clear();
}

ChangeLog::Version ChangeLog::read_version(std::string_view key,
                                           std::optional<std::string_view> value) const {
  Version out;
  if (!value) return out;
  if (options_.with_values && options_.selection.matches(key)) out.value = *value;
  std::string buffer;
  const kubernetes::Document document(values_.plaintext(key, *value, buffer).value_or(""));
  if (!document.is_object()) return out;
  kubernetes::Object object = kubernetes::read_object(document);
  out.uid = std::move(object.uid);
  out.content = object.content;
  out.created = document.root()["metadata"]["creationTimestamp"].time();
  out.terminating = object.terminating;
  for (kubernetes::OwnerReference& owner : object.owners)
    out.owners.push_back(std::move(owner.uid));
  if (object.binding && object.binding->erased_when_released)
    out.owners.push_back(object.binding->claim_uid);
  out.managers = kubernetes::read_field_managers(document);
  return out;
}

void ChangeLog::remember_base(std::string_view key, std::optional<std::string_view> value) {
  Version version = read_version(key, value);
  if (version.terminating) version.deletion = resume_deletion(key, version);
  versions_[std::string(key)] = std::move(version);
}

void ChangeLog::add_base(const Change& change) {
  if (change.version != 0) return remember_base(change.key, change.value);
  versions_.erase(std::string(change.key));
}

void ChangeLog::add(const Change& change) {
  if (change.previous && !versions_.contains(std::string(change.key)))
    remember_base(change.key, change.previous);
  change.version == 0 ? add_removal(change) : add_write(change);
  while (held_.size() > kMaxHeldRows || held_bytes_ > kMaxHeldBytes) release_oldest();
}

void ChangeLog::add_write(const Change& change) {
  Version version = read_version(change.key, change.value);
  const auto [known, is_first_seen] = versions_.try_emplace(std::string(change.key));
  Version previous = std::move(known->second);
  const bool is_older_than_its_key =
      version.created && change.time && *version.created < *change.time - backup::kMaxClockSkew;
  const bool is_back =
      change.version == 1 && (is_older_than_its_key || deleted_owners_.contains(version.uid));
  if (version.terminating && change.version == 1) {
    version.deletion = resume_deletion(change.key, version);
  } else if (version.terminating) {
    version.deletion = previous.deletion ? previous.deletion : begin_deletion(change, version);
  } else if (change.version == 1 || previous.terminating) {
    deleted_owners_.erase(version.uid);  // an undo has brought it back
  }

  const FieldManager* author = find_author(version.managers, previous.managers, change.time);
  // Without the previous version, only its field manager tells what a write has changed.
  const bool keeps_content = is_first_seen
                                 ? author != nullptr && author->writes_status
                                 : !version.uid.empty() && version.content == previous.content;
  const bool changes_only_status = change.version > 1 && keeps_content;
  const bool has_row = options_.every_change || (!version.terminating && !changes_only_status);
  if (has_row && is_shown(change)) {
    Row row{.revision = change.revision,
            .time = change.time,
            .kind = change.version == 1 ? ChangeKind::kCreated : ChangeKind::kChanged,
            .key = std::string(change.key),
            .manager = author == nullptr || version.terminating ? "" : author->name,
            .revision_before =
                version.deletion ? version.deletion->revision_before : change.revision - 1,
            .is_back = is_back};
    if (version.terminating && !previous.terminating) row.kind = ChangeKind::kDeleted;
    if (previous.value && version.value)
      std::tie(row.old_value, row.new_value) = std::pair(std::move(previous.value), version.value);
    const bool is_encrypted = !change.value || !api_server_key_of(*change.value).empty();
    if (is_encrypted && version.uid.empty()) ++unreadable_values_;
    hold(std::move(row));
  }
  known->second = std::move(version);
}

void ChangeLog::add_removal(const Change& change) {
  auto node = versions_.extract(std::string(change.key));
  const Version version = node.empty() ? Version() : std::move(node.mapped());
  std::shared_ptr<Cascade> cascade = version.deletion;
  if (cascade == nullptr) {
    cascade = begin_deletion(change, version);
  } else if (cascade->revision_before == 0 && cascade->key == change.key) {
    // Its deletion began before all that was read, so no row has shown it.
    if (!options_.every_change && is_shown(change)) row_of(cascade, change);
  }
  if (!options_.every_change || !is_shown(change)) return;
  hold({.revision = change.revision,
        .time = change.time,
        .kind = ChangeKind::kDeleted,
        .key = std::string(change.key),
        .revision_before = cascade->revision_before});
}

std::shared_ptr<ChangeLog::Cascade> ChangeLog::find_cascade(std::string_view key,
                                                            const Version& version) const {
  const auto object = kubernetes::parse_object_key(key, options_.selection.root);
  if (!object) return nullptr;
  for (const std::string& owner : version.owners) {
    const auto found = deleted_owners_.find(owner);
    if (found != deleted_owners_.end()) return found->second;
  }
  for (const std::string& container : {object->namespace_key(), object->definition_key()}) {
    const auto found = versions_.find(container);
    if (found != versions_.end() && found->second.deletion) return found->second.deletion;
  }
  return nullptr;
}

std::shared_ptr<ChangeLog::Cascade> ChangeLog::begin_deletion(const Change& change,
                                                              const Version& version) {
  std::shared_ptr<Cascade> cascade = find_cascade(change.key, version);
  const bool is_start = cascade == nullptr;
  if (is_start)
    cascade = std::make_shared<Cascade>(Cascade{std::string(change.key), change.revision - 1});
  remember_owner(change.key, version, cascade);
  if (options_.every_change) return cascade;
  const bool start_is_shown = is_shown({change.revision, change.time, cascade->key});
  if (!start_is_shown && !is_shown(change)) return cascade;
  Row& row = row_of(cascade, change);
  if (is_start) {
    row.is_owned = !version.owners.empty();
    return cascade;
  }
  ++row.cascade_size;
  if (row.cascade.size() < Row::kMaxListedKeys) row.cascade.emplace_back(change.key);
  return cascade;
}

std::shared_ptr<ChangeLog::Cascade> ChangeLog::resume_deletion(std::string_view key,
                                                               const Version& version) {
  const auto known = deleted_owners_.find(version.uid);
  if (known != deleted_owners_.end()) return known->second;
  auto cascade = std::make_shared<Cascade>(Cascade{std::string(key)});
  remember_owner(key, version, cascade);
  return cascade;
}

void ChangeLog::remember_owner(std::string_view key, const Version& version,
                               const std::shared_ptr<Cascade>& cascade) {
  const auto object = kubernetes::parse_object_key(key, options_.selection.root);
  // Pods are most of what is deleted, and would push their own owners out.
  if (version.uid.empty() || !object || object->directory == kubernetes::kPods) return;
  deleted_owners_[version.uid] = cascade;
  deleted_order_.push_back(version.uid);
  if (deleted_order_.size() <= kMaxDeletedOwners) return;
  deleted_owners_.erase(deleted_order_.front());
  deleted_order_.pop_front();
}

Row& ChangeLog::row_of(const std::shared_ptr<Cascade>& cascade, const Change& change) {
  if (cascade->row != nullptr) return *cascade->row;
  hold({.revision = change.revision,
        .time = change.time,
        .kind = ChangeKind::kDeleted,
        .key = cascade->key,
        .revision_before = cascade->revision_before,
        .continued = cascade->revision_before != change.revision - 1},
       cascade);
  cascade->row = &held_.back().row;
  return *cascade->row;
}

bool ChangeLog::is_shown(const Change& change) const {
  const bool is_too_early = options_.since && change.time && *change.time < *options_.since;
  return !is_too_early && options_.selection.matches(change.key);
}

void ChangeLog::hold(Row row, std::shared_ptr<Cascade> cascade) {
  held_bytes_ += value_bytes(row);
  held_.push_back({std::move(row), std::move(cascade)});
}

void ChangeLog::release_oldest() {
  const HeldRow& oldest = held_.front();
  sink_(oldest.row);
  if (oldest.cascade != nullptr) oldest.cascade->row = nullptr;
  held_bytes_ -= value_bytes(oldest.row);
  held_.pop_front();
}

void ChangeLog::flush() {
  while (!held_.empty()) release_oldest();
}

}  // namespace keelson::history
