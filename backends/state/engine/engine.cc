#include "backends/state/engine/engine.h"

#include "api/base/check.h"
#include "api/base/status.h"
#include "api/base/version.h"
#include "backends/state/engine/cursor.h"
#include "backends/state/engine/named_values.h"
#include "backends/state/engine/permission_check.h"
#include "backends/state/engine/state_machine.h"
#include "backends/state/engine/tree_read.h"
#include "backends/state/engine/write_memory.h"

namespace keelson::engine {

using model::Error;

struct Engine::State {
  EngineOptions options;
  std::unique_ptr<StateMachine> machine;
};

namespace {
// A transaction that only reads, on a pinned view.
class ReadHost final : public TxnHost {
 public:
  ReadHost(const View& view, const EngineOptions& options, ValueLoader& values)
      : view_(view), options_(options), values_(values) {}
  ValueLoader& values() override { return values_; }
  Snapshot snapshot() const override { return view_.state; }
  bool lease_exists(LeaseId) const override { return false; }
  void put(const model::PutRequest&, std::string&) override {
    KEELSON_CHECK(false, "put in a read-only transaction");
  }
  void delete_range(const model::DeleteRangeRequest&, std::string&) override {
    KEELSON_CHECK(false, "delete in a read-only transaction");
  }
  size_t max_answer_bytes() const override { return options_.max_answer_bytes; }

 private:
  const View& view_;
  const EngineOptions& options_;
  ValueLoader& values_;
};

template <class Result>
Result keys_released() {
  Result result;
  result.error = kKeysReleased;
  return result;
}

// REQUIRES: pinned while the result is used.
PermissionCheck published_check(const StateMachine& machine, const model::Caller& caller) {
  return {*machine.view().tables->auth, machine.leases(), caller};
}
}  // namespace

Engine::Engine(EngineOptions options)
    : state_(new State{options, std::make_unique<StateMachine>(options)}) {}
Engine::~Engine() = default;

Applied Engine::apply(const model::Command& command, Index index, Term term,
                      base::MonotonicTime now, Evicted evicted) {
  KEELSON_CHECK(!is_placeholder(), "no entry is applied before the snapshot is installed");
  return state_->machine->apply(command, index, term, now, evicted);
}
const absl::Status& Engine::halted() const {
  return state_->machine->halted();
}
AuthStatus Engine::auth_status() const {
  return state_->machine->auth_status();
}
bool Engine::ignores_force_disable(uint64_t value) const {
  return state_->machine->tables().ignored_force_disable.contains(value);
}
std::span<const model::RevisionEvents> Engine::unpublished_events() const {
  return state_->machine->unpublished_events();
}
Revision Engine::publish() {
  return state_->machine->publish();
}
bool Engine::work_slice(size_t max_entries) {
  return state_->machine->work_slice(max_entries);
}
bool Engine::reclaim_slice(size_t max_entries) {
  return state_->machine->reclaim_slice(max_entries);
}
bool Engine::relocate_slice(Relocation& pass, base::Heap& heap) {
  return state_->machine->relocate_slice(pass, heap);
}
bool Engine::cache_slice() {
  return state_->machine->cache_slice();
}

uint64_t Engine::rows_removed() const {
  return state_->machine->rows_removed();
}
bool Engine::compaction_finished(Revision revision) const {
  return state_->machine->compaction_finished(revision);
}
bool Engine::compaction_hash_pending() const {
  return state_->machine->compaction_hash_pending();
}
std::vector<ExpiredLease> Engine::expired_leases(base::MonotonicTime now, size_t max,
                                                 base::Duration retry) {
  return state_->machine->leases().expired(now, max, retry);
}
void Engine::rearm_leases(base::MonotonicTime now, base::Duration extension,
                          LeaseProposals proposals) {
  state_->machine->leases().rearm(now, extension, proposals);
}
void Engine::postpone_leases(base::Duration delay) {
  state_->machine->leases().postpone(delay);
}
model::LeaseCheckpointRequest Engine::begin_lease_checkpoint(base::MonotonicTime now,
                                                             base::Duration interval, size_t max,
                                                             std::optional<LeaseId>& cursor) {
  return state_->machine->leases().begin_checkpoint(now, interval, max, cursor);
}
std::string Engine::check() const {
  return state_->machine->check();
}

absl::Status Engine::restore(backends::CheckpointReader& rows, base::MonotonicTime now,
                             int64_t max_bytes) {
  auto fresh = std::make_unique<StateMachine>(state_->options);
  KEELSON_RETURN_IF_ERROR(fresh->restore(rows, now, max_bytes));
  state_->machine = std::move(fresh);
  return absl::OkStatus();
}

Revision Engine::revision() const {
  return state_->machine->published_revision();
}
Revision Engine::compact_revision() const {
  return state_->machine->published_compact();
}
Index Engine::applied_index() const {
  return state_->machine->published_index();
}
Term Engine::applied_term() const {
  return state_->machine->published_term();
}
std::unique_ptr<Engine> Engine::make_placeholder() const {
  EngineOptions options = state_->options;
  options.placeholder = true;
  options.cache = {};
  return std::make_unique<Engine>(options);
}
bool Engine::is_placeholder() const {
  return state_->options.placeholder;
}
int64_t Engine::live_keys() const {
  return state_->machine->published_live();
}
int64_t Engine::resident_bytes() const {
  return state_->machine->resident_bytes();
}
int64_t Engine::retired_bytes() const {
  return state_->machine->retired_bytes();
}
int64_t Engine::cached_bytes() const {
  return state_->machine->cache().published_bytes();
}
int64_t Engine::required_bytes() const {
  const bool evicts = values() != nullptr && !values()->failing();
  return evicts ? state_->machine->index_bytes() : resident_bytes();
}
backends::ValueStore* Engine::values() const {
  return state_->options.cache.values.get();
}
int64_t Engine::live_row_bytes() const {
  return state_->machine->row_bytes();
}

int64_t Engine::live_keys(model::KeyRange range) const {
  const Epochs::Pin pin = state_->machine->pin();
  return count_live(*state_->machine->view().state.root, range);
}

int64_t Engine::live_bytes(std::string_view key) const {
  const Epochs::Pin pin = state_->machine->pin();
  const Snapshot& state = state_->machine->view().state;
  const model::Record* record = find_live(state, key, state.revision);
  return record == nullptr ? 0 : static_cast<int64_t>(key.size() + record->value_size());
}

Applied Engine::range(const model::RangeRequest& request, Evicted evicted,
                      MemoryTicket* ticket) const {
  if (is_placeholder()) return keys_released<Applied>();
  Applied answer;
  ValueLoader values(state_->machine->cache(), evicted, ticket);
  Epochs::Pin pin = state_->machine->pin();
  const Snapshot& state = state_->machine->view().state;
  answer.revision = state.revision;
  RangeResult result;
  answer.error = evaluate(state, request, values, result);
  if (answer.error != Error::kNone) return answer;
  if (request.share_records) answer.records = take_large_records(result, values);
  answer.body.reserve(encoded_size(result) + model::Reply::kHeaderRoom);
  append(result, values, answer.body);
  answer.error = values.error();
  answer.memory = values.take_memory();
  return answer;
}

Applied Engine::read_txn(const model::TxnRequest& txn, Evicted evicted,
                         MemoryTicket* ticket) const {
  KEELSON_CHECK(read_only(txn), "transaction with writes outside of the log");
  if (is_placeholder()) return keys_released<Applied>();
  Applied answer;
  ValueLoader values(state_->machine->cache(), evicted, ticket);
  Epochs::Pin pin = state_->machine->pin();
  const View& view = state_->machine->view();
  ReadHost host(view, state_->options, values);
  answer.revision = view.state.revision;
  answer.error = run_txn(host, txn, answer.body);
  if (answer.error == Error::kNone) answer.error = values.error();
  answer.memory = values.take_memory();
  return answer;
}

bool Engine::read_only(const model::TxnRequest& txn) {
  return engine::read_only(txn);
}

Error Engine::open_cursor(const model::RangeRequest& request,
                          std::unique_ptr<model::RangeCursor>& out, Evicted evicted) const {
  if (is_placeholder()) return kKeysReleased;
  auto cursor = std::make_unique<Cursor>(state_->machine, request, evicted);
  Error error = cursor->open(request.revision);
  if (error == Error::kNone) out = std::move(cursor);
  return error;
}

model::HistoryChunk Engine::history(const model::HistoryRequest& request, Evicted evicted,
                                    MemoryTicket* ticket) const {
  if (is_placeholder()) return keys_released<model::HistoryChunk>();
  ValueLoader values(state_->machine->cache(), evicted, ticket);
  values.lower_priority();
  return state_->machine->history(request, values);
}

model::DeletedKey Engine::first_deleted(model::KeyRange range) const {
  if (is_placeholder()) return keys_released<model::DeletedKey>();
  Epochs::Pin pin = state_->machine->pin();
  const Snapshot& now = state_->machine->view().state;
  const model::Record* tombstone = first_tombstone(*now.root, range, now.compact, now.revision);
  if (tombstone == nullptr) return {};
  return {Error::kNone, std::string(tombstone->key()), tombstone->mod()};
}

model::RecordRef Engine::load_value(const model::Record& evicted) const {
  // The row may be compacted, or belong to a state that this one has replaced.
  if (values() == nullptr || evicted.mod() > values()->stored_through()) return {};
  return values()->load_cached(evicted);
}

bool Engine::touches_evicted(const model::Command& command) const {
  if (!state_->machine->cache().has_evicted()) return false;
  const Epochs::Pin pin = state_->machine->pin();
  return !named_evicted_values(state_->machine->view().state, command).empty();
}

WriteMemory Engine::memory_for(const model::Command& command) const {
  const CacheOptions& cache = state_->options.cache;
  if (cache.budget == nullptr || !may_need_memory(command)) return {};
  const Epochs::Pin pin = state_->machine->pin();
  WriteMemory memory = write_memory(state_->machine->view().state, command);
  if (memory.total <= cache.unreserved_bytes) memory.total = 0;
  return memory;
}

Error Engine::preload(const model::Command& command) const {
  const Epochs::Pin pin = state_->machine->pin();
  const auto records = named_evicted_values(state_->machine->view().state, command);
  ValueLoader values(state_->machine->cache(), Evicted::kLoad, ValueLoader::IfBusy::kOverdraw);
  values.preload(records);
  // The other branch of a transaction may need less.
  return values.error() == Error::kValueUnreadable ? values.error() : Error::kNone;
}

model::HashReply Engine::hash_kv(Revision revision) const {
  if (is_placeholder()) return keys_released<model::HashReply>();
  return state_->machine->hash_kv(revision);
}
model::HashReply Engine::hash() const {
  if (is_placeholder()) return keys_released<model::HashReply>();
  return state_->machine->hash();
}
bool Engine::removal_due() const {
  return state_->machine->removal_due();
}
void Engine::forget_compaction_hashes() {
  state_->machine->forget_compaction_hashes();
}

void Engine::compute_compaction_hash() {
  state_->machine->compute_compaction_hash();
}

LeaseRenewal Engine::renew_lease(LeaseId id, base::MonotonicTime now) {
  return state_->machine->leases().renew(id, now);
}
bool Engine::lease_exists(LeaseId id) const {
  return state_->machine->leases().exists(id);
}
model::LeaseInfo Engine::lease_info(LeaseId id, bool keys, base::MonotonicTime now) const {
  Epochs::Pin pin = state_->machine->pin();
  return state_->machine->leases().info(id, keys, now);
}
std::vector<LeaseId> Engine::lease_ids() const {
  return state_->machine->leases().ids();
}

std::shared_ptr<const model::AuthRules> Engine::applied_auth_rules() const {
  return state_->machine->tables().auth;
}
std::shared_ptr<const model::AuthRules> Engine::auth_rules() const {
  Epochs::Pin pin = state_->machine->pin();
  return state_->machine->view().tables->auth;
}
Error Engine::authorize(const model::Caller& caller, const model::RangeRequest& request) const {
  Epochs::Pin pin = state_->machine->pin();
  return published_check(*state_->machine, caller)(request);
}
Error Engine::authorize(const model::Caller& caller, const model::TxnRequest& txn) const {
  Epochs::Pin pin = state_->machine->pin();
  return published_check(*state_->machine, caller)(txn);
}
Error Engine::authorize(const model::Caller& caller, Access access, LeaseId lease) const {
  // A placeholder's leases have no keys, so they would permit everybody.
  if (is_placeholder() && auth_rules()->check_admin(caller) != Error::kNone) return kKeysReleased;
  Epochs::Pin pin = state_->machine->pin();
  return published_check(*state_->machine, caller).lease_keys(lease, access);
}

std::vector<model::AlarmMember> Engine::alarms() const {
  Epochs::Pin pin = state_->machine->pin();
  std::vector<model::AlarmMember> alarms;
  for (const auto& [alarm, origin] : state_->machine->view().tables->alarms)
    alarms.push_back(alarm);
  return alarms;
}
model::SpaceAlarms Engine::space_alarms() const {
  Epochs::Pin pin = state_->machine->pin();
  model::SpaceAlarms alarms;
  for (const auto& [alarm, origin] : state_->machine->view().tables->alarms) {
    if (alarm.type == model::AlarmType::kNoSpace) alarms.emplace(alarm.member, origin);
  }
  return alarms;
}
std::vector<model::Member> Engine::members() const {
  Epochs::Pin pin = state_->machine->pin();
  std::vector<model::Member> members;
  for (const auto& [id, member] : state_->machine->view().tables->members)
    members.push_back(member);
  return members;
}
std::string Engine::cluster_version() const {
  Epochs::Pin pin = state_->machine->pin();
  return state_->machine->view().tables->cluster_version;
}
std::string Engine::storage_version() const {
  Epochs::Pin pin = state_->machine->pin();
  return base::storage_version(state_->machine->view().tables->cluster_version);
}
model::Downgrade Engine::downgrade() const {
  Epochs::Pin pin = state_->machine->pin();
  return state_->machine->view().tables->downgrade.value_or(model::Downgrade());
}

std::optional<model::SettingsRequest> Engine::settings() const {
  Epochs::Pin pin = state_->machine->pin();
  return state_->machine->view().tables->settings;
}

std::unique_ptr<backends::CheckpointSource> Engine::checkpoint() const {
  KEELSON_CHECK(!is_placeholder(), "a state without its keys is never saved");
  return state_->machine->checkpoint();
}
std::unique_ptr<backends::CheckpointSource> Engine::unpinned_checkpoint() const {
  KEELSON_CHECK(!is_placeholder(), "a state without its keys is never saved");
  return state_->machine->checkpoint(/*pin_rows=*/false);
}

}  // namespace keelson::engine
