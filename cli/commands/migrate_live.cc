#include "cli/commands/migrate_live.h"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>

#include "cli/commands/output.h"
#include "cli/commands/password_prompt.h"
#include "cli/commands/progress_line.h"
#include "cli/commands/runtime.h"
#include "cli/commands/store_access.h"
#include "cli/migrate/fetch_auth.h"
#include "cli/migrate/kine/kine_origin.h"
#include "cli/migrate/live/etcd_origin.h"
#include "cli/migrate/live/follow.h"
#include "shim/client/etcd_channel.h"
#include "shim/os/signals.h"

namespace keelson::cli {

namespace {

namespace live = migrate::live;

// Turns signals into requests to the migration, and prints its progress.
class Console final : public live::Operator {
 public:
  Console(const base::Clock& clock, base::Threads& threads) : line_(clock) {
    thread_ = threads.start("signals", [this] { listen(); });
  }
  ~Console() override {
    stopping_ = true;
    signals_.wake();
    thread_.reset();
  }

  live::Order order() override { return order_; }
  void not_yet(const std::string& why) override {
    line_.end();
    print_message("cutover postponed: " + why + ", then send SIGUSR1 again");
    live::Order cut_over = live::Order::kCutOver;
    order_.compare_exchange_strong(cut_over, live::Order::kFollow);
  }
  void rest(base::Duration timeout) override {
    std::unique_lock lock(mutex_);
    wake_.wait_for(lock, timeout, [&] { return order_ == live::Order::kStop; });
  }
  void tell(const live::Progress& progress) override {
    if (progress.replayed > 0 && !following_) {
      following_ = true;
      print_message(
          "source and destination are equal at revision " + std::to_string(progress.replayed) +
          "; following. To cut over, stop the source's clients and send SIGUSR1 to this process");
    }
    const bool new_error = !progress.trouble.empty() && !waiting_;
    waiting_ = !progress.trouble.empty();
    if (!line_.due() && !new_error) return;
    if (waiting_) return line_.show("waiting: " + progress.trouble);
    line_.show("following: destination at revision " + std::to_string(progress.replayed) +
               ", source at " + std::to_string(progress.source) + ", " +
               std::to_string(progress.leases) + " leases");
  }
  void end() { line_.end(); }

 private:
  void listen() {
    while (!stopping_) {
      const int signal = signals_.wait();
      if (signal == 0) continue;
      handle_signal(os::Signals::is_user(signal) ? live::Order::kCutOver : live::Order::kStop,
                    signal);
    }
  }

  void handle_signal(live::Order order, int signal) {
    std::lock_guard lock(mutex_);
    // An unresponsive server can delay the stop, so a second signal exits immediately.
    if (order_ == live::Order::kStop && order == live::Order::kStop) {
      os::Signals::die_by(signal);
    }
    order_ = order;
    wake_.notify_all();
  }

  os::Signals signals_{true};
  ProgressLine line_;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::atomic<live::Order> order_{live::Order::kFollow};
  std::atomic<bool> stopping_{false};
  bool following_ = false, waiting_ = false;
  std::unique_ptr<base::Thread> thread_;  // declared last because it uses the other members
};

std::string summarize(const live::Report& report) {
  return "revision " + std::to_string(report.revision) + ", compacted at " +
         std::to_string(report.compacted) + ", " + std::to_string(report.leases) +
         (report.leases == 1 ? " lease" : " leases") + ", HashKV " + std::to_string(report.hash_kv);
}

absl::StatusOr<client::Target> target_of(const std::string& flag, const places::Endpoint& store,
                                         const ClientFlags& flags) {
  if (is_kine(store.kind)) return client::Target();  // read through SQL, never dialed
  absl::StatusOr<client::Target> target = flags.target(store.place);
  if (!target.ok()) return usage_error(flag + ": " + base::error_text(target.status()));
  return target;
}

absl::StatusOr<ClientFlags> destination_client(const MigrateFlags& flags) {
  const client::Credentials& source = flags.source_client.credentials;
  ClientFlags out = flags.destination_client;
  KEELSON_RETURN_IF_ERROR(prompt_for_password(out, "Password for the destination: "));
  if (flags.same_credentials) {
    out.credentials = source;
  } else if (out.credentials.user == source.user) {
    out.credentials.fallback_password = source.password;  // valid once it has been replicated
  }
  return out;
}

bool is_anonymous(const client::Target& target) {
  const bool has_certificate = target.tls && !target.files.cert_file.empty();
  return !has_certificate && !target.credentials.can_log_in() && target.credentials.token.empty();
}

live::ReadAuth auth_reader(const places::Endpoint& server, const ClientFlags& flags,
                           const migrate::Parts& parts) {
  return [server, access = snapshot_access(flags), parts] {
    return migrate::fetch_auth(server.place, access, parts);
  };
}

}  // namespace

absl::Status migrate_live(const MigrateFlags& flags) {
  const places::Endpoint& source = flags.options.from;
  KEELSON_ASSIGN_OR_RETURN(const ClientFlags destination, destination_client(flags));
  KEELSON_ASSIGN_OR_RETURN(const auto to, target_of("--to", flags.options.to, destination));
  KEELSON_ASSIGN_OR_RETURN(const auto from, target_of("--from", source, flags.source_client));
  Runtime runtime;
  KEELSON_RETURN_IF_ERROR(runtime.start());
  const migrate::Parts parts = runtime.parts();
  // Blocks the signals, so it must exist before gRPC starts its threads.
  Console console(parts.clock, parts.threads);
  live::Report report;
  const live::AuthOptions auth{
      .read_source = auth_reader(source, flags.source_client, parts),
      .read_destination = auth_reader(flags.options.to, destination, parts),
      .keep_disabled = flags.options.disable_auth,
      .destination_user = to.credentials.can_log_in() ? to.credentials.user : "",
      .anonymous_at_destination = is_anonymous(to),
      .note = [&](const std::string& note) {
        console.end();
        print_message("note: " + note);
      }};
  const live::Options options{client::dial_to(to), shown(source), shown(flags.options.to), auth};
  live::EtcdOrigin etcd(client::dial_to(from), parts.threads);
  migrate::KineOrigin kine(source, parts, [&](base::Duration time) { console.rest(time); });
  live::Origin* origin = &etcd;
  if (is_kine(source.kind)) origin = &kine;
  absl::Status status =
      live::follow(options, *origin, console, {parts.clock, parts.threads}, report);
  console.end();
  if (!status.ok()) return status;
  if (kine.filled() > 0) {
    print_message("note: " + std::to_string(kine.filled()) +
                  " revisions changed no key in kine; each was replayed as a write to " +
                  std::string(migrate::kFillerKey));
  }
  print_message("from " + options.from_name + ": " + summarize(report));
  print_message("to " + options.to_name + ": equal; replayed " +
                std::to_string(report.revision - report.began) +
                " transactions. Clients can now use the destination");
  return absl::OkStatus();
}

}  // namespace keelson::cli
