#include "cli/migrate/migrate.h"

#include <utility>

#include "api/base/status.h"
#include "api/base/waiter.h"
#include "backends/contract/revision_bump.h"
#include "cli/migrate/bump.h"
#include "cli/migrate/destination.h"
#include "cli/migrate/live/later_writes.h"

namespace keelson::migrate {

namespace {

std::unique_ptr<Source> make_source(const Options& options, const Parts& parts) {
  switch (options.from.kind) {
    case Kind::kSnapshot:
      return make_snapshot_source(options.from.place, options.skip_hash_check, options.encryption,
                                  parts);
    case Kind::kNative:
      return make_native_source(options.from.place, options.wal_dir, options.encryption, parts);
    case Kind::kSqlite:
    case Kind::kPostgres:
    case Kind::kMysql:
      return make_sql_source(options.from, options.postgres_schema, options.encryption, parts);
    case Kind::kKineSqlite:
    case Kind::kKinePostgres:
    case Kind::kKineMysql:
      return make_kine_source(options.from, options.while_in_use, parts);
    case Kind::kEtcd:
      return make_etcd_source(options.from.place, options.access, options.encryption, parts);
  }
  return nullptr;
}

std::unique_ptr<Destination> make_destination(const Options& options, const Parts& parts) {
  switch (options.to.kind) {
    case Kind::kSnapshot:
      return make_snapshot_destination(options.to.place, parts);
    case Kind::kNative:
      return make_native_destination(options.to.place, options.member, parts);
    case Kind::kSqlite:
    case Kind::kPostgres:
    case Kind::kMysql:
      return make_sql_destination(options.to, options.postgres_schema, parts);
    case Kind::kKineSqlite:
    case Kind::kKinePostgres:
    case Kind::kKineMysql:
      return make_kine_destination(options.to, parts);
    case Kind::kEtcd:
      return nullptr;
  }
  return nullptr;
}

// REQUIRES: the source is open.
absl::StatusOr<std::unique_ptr<State>> load_source(const Options& options, const Parts& parts,
                                                   const ProgressFn& progress, Source& source) {
  std::unique_ptr<State> state = make_state(options, parts, progress, source.leaderless());
  KEELSON_RETURN_IF_ERROR(source.load(*state));
  state->settle();
  return state;
}

absl::StatusOr<std::shared_ptr<const crypt::Keys>> make_new_keys(const Options& options,
                                                                 const Parts& parts) {
  crypt::MemoryKeyringStore keyring;
  crypt::KeyManager key_manager(options.encryption, key_manager_deps(parts));
  KEELSON_RETURN_IF_ERROR(key_manager.open(keyring));
  // Every value is about to be written with these keys.
  key_manager.finish_reencryption(*key_manager.keys());
  return key_manager.keys();
}

class Migration {
 public:
  Migration(const Options& options, const Parts& parts, const ProgressFn& progress, Report& report)
      : options_(options), parts_(parts), progress_(progress), report_(report) {}

  absl::Status run(std::unique_ptr<Source> source) {
    source_ = std::move(source);
    destination_ = make_destination(options_, parts_);
    if (destination_ == nullptr) {
      return absl::InvalidArgumentError(
          "--to=etcd: requires --live; otherwise migrate to snapshot:FILE and restore it with "
          "etcdutl snapshot restore");
    }
    KEELSON_RETURN_IF_ERROR(destination_->prepare());
    KEELSON_RETURN_IF_ERROR(source_->open());
    opened_at_ = parts_.clock.now();
    KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<State> state, load());
    KEELSON_RETURN_IF_ERROR(check_source_is_idle());
    KEELSON_RETURN_IF_ERROR(check(*state, destination_->expect(*state, report_.destination)));
    if (!destination_->note().empty()) report_.notes.push_back(destination_->note());
    KEELSON_RETURN_IF_ERROR(check(*state, destination_->write(*state, progress_)));
    std::shared_ptr<const crypt::Keys> keys = state->keys();
    state.reset();  // one state in memory at a time
    KEELSON_RETURN_IF_ERROR(verify(std::move(keys)));
    KEELSON_RETURN_IF_ERROR(check_source_is_idle());
    return destination_->finish();
  }

 private:
  // A value that could not be read has ended a walk early, whatever came of that.
  static absl::Status check(const State& state, const absl::Status& outcome) {
    return state.failure().ok() ? outcome : state.failure();
  }

  absl::StatusOr<std::unique_ptr<State>> load() {
    KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<State> out,
                             load_source(options_, parts_, progress_, *source_));
    destination_->set_source(source_->describe());
    source_.reset();
    KEELSON_RETURN_IF_ERROR(carry_auth(*out));
    KEELSON_RETURN_IF_ERROR(choose_keys(*out));
    source_revision_ = out->engine().revision();
    const int64_t bump = options_.bump_by_clock
                             ? backends::bump_for_restore(source_revision_, parts_.clock.wall())
                             : options_.bump_revision;
    if (options_.bump_by_clock) {
      report_.notes.push_back("the revision is bumped by " + std::to_string(bump) +
                              ", so that clients list again; --bump-revision=0 keeps it");
    }
    if (bump > 0) {
      std::unique_ptr<State> bumped = make_state(options_, parts_, progress_, true);
      const std::unique_ptr<backends::CheckpointSource> rows = out->rows();
      Bumped reader(*rows, bump, options_.mark_compacted);
      KEELSON_RETURN_IF_ERROR(bumped->install(reader));
      bumped->settle();
      bumped->encrypt_with(out->keys());
      // `rows` holds the old one.
      std::swap(out, bumped);
    }
    report_.source = out->fingerprint();
    report_.encrypted = out->keys()->encrypts();
    for (const model::AlarmMember& alarm : out->engine().alarms()) {
      report_.notes.push_back(
          std::string("alarm ") +
          (alarm.type == model::AlarmType::kNoSpace ? "NOSPACE" : "CORRUPT") +
          " stays active in the destination; clear it with `etcdctl alarm disarm`");
    }
    return out;
  }

  // The other sources show that they are in use when they are opened.
  absl::Status check_source_is_idle() const {
    constexpr base::Duration kMinQuietTime = std::chrono::seconds(1);
    if (options_.from.kind != Kind::kEtcd || options_.while_in_use) return absl::OkStatus();
    base::Waiter().sleep(opened_at_ + kMinQuietTime - parts_.clock.now());
    KEELSON_ASSIGN_OR_RETURN(model::Dial dial, options_.access.dial(options_.from.place));
    return live::refuse_later_writes(std::move(dial), options_.from.place, source_revision_);
  }

  // Plaintext would stay in a database's own files and logs after a server has encrypted it.
  absl::Status choose_keys(State& state) {
    if (options_.decrypt) {
      state.encrypt_with(std::make_shared<const crypt::Keys>());
      return absl::OkStatus();
    }
    if (!state.keys()->encrypts() && !options_.encryption.file.empty()) {
      KEELSON_ASSIGN_OR_RETURN(std::shared_ptr<const crypt::Keys> keys,
                               make_new_keys(options_, parts_));
      state.encrypt_with(std::move(keys));
    }
    if (!state.keys()->encrypts() || !is_kine(options_.to.kind)) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "kine cannot read encrypted values: pass --decrypt to write them in plaintext");
  }

  // The destination is open to everybody only if the source was, or if the operator says so.
  absl::Status carry_auth(State& state) {
    const engine::AuthStatus auth = state.engine().auth_status();
    if (is_kine(options_.to.kind) && auth.revision > 1) {
      report_.notes.emplace_back("users and roles are not copied, because kine has none");
    }
    if (!auth.enabled) return absl::OkStatus();
    if (options_.disable_auth) {
      report_.notes.emplace_back(
          "authentication is enabled in the source and disabled in the destination");
      return state.disable_auth();
    }
    if (is_kine(options_.to.kind)) {
      return absl::FailedPreconditionError(
          "authentication is enabled in the source, and kine has no users or roles: pass "
          "--disable-auth to create a store without access control");
    }
    report_.notes.push_back(
        "authentication stays enabled in the destination, with the same users, passwords and "
        "roles, at auth revision " +
        std::to_string(auth.revision));
    return absl::OkStatus();
  }

  absl::Status verify(std::shared_ptr<const crypt::Keys> keys) {
    std::unique_ptr<State> state =
        make_state(options_, parts_, progress_, destination_->leaderless(), Phase::kVerify);
    state->encrypt_with(std::move(keys));
    KEELSON_RETURN_IF_ERROR(destination_->read_back(*state));
    state->settle();
    const Fingerprint found = state->fingerprint();
    if (found == report_.destination) return absl::OkStatus();
    return absl::DataLossError(
        "verification failed and the migration was rolled back: the destination has " +
        describe(found) + "; expected " + describe(report_.destination));
  }

  const Options& options_;
  const Parts& parts_;
  const ProgressFn& progress_;
  Report& report_;
  std::unique_ptr<Destination> destination_;
  // Closed before the destination is written or released: both may be in one SQLite file.
  std::unique_ptr<Source> source_;
  base::MonotonicTime opened_at_;
  Revision source_revision_ = 0;  // before the bump
};

}  // namespace

std::unique_ptr<State> make_state(const Options& options, const Parts& parts,
                                  const ProgressFn& progress, bool leaderless, Phase phase) {
  return std::make_unique<State>(State::Options{leaderless, options.max_bytes, progress, phase,
                                                options.temp_directory, parts});
}

absl::Status migrate(const Options& options, const Parts& parts, const ProgressFn& progress,
                     Report& out) {
  if (options.from == options.to) return absl::InvalidArgumentError("--from and --to are the same");
  return migrate(make_source(options, parts), options, parts, progress, out);
}

absl::Status migrate(std::unique_ptr<Source> source, const Options& options, const Parts& parts,
                     const ProgressFn& progress, Report& out) {
  return Migration(options, parts, progress, out).run(std::move(source));
}

absl::StatusOr<std::unique_ptr<State>> read_store(const Options& options, const Parts& parts,
                                                  const ProgressFn& progress) {
  const std::unique_ptr<Source> source = make_source(options, parts);
  KEELSON_RETURN_IF_ERROR(source->open());
  return load_source(options, parts, progress, *source);
}

}  // namespace keelson::migrate
