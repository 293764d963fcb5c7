// The process: configuration, logger, the seams of the operating system, then serve().
#include <errno.h>
#include <google/protobuf/stubs/logging.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <optional>
#include <string_view>
#include <utility>

#include "api/base/build_info.h"
#include "api/base/errno_text.h"
#include "api/base/etcd_version.h"
#include "api/base/status.h"
#include "cli/commands/cli.h"
#include "raft/wal/wal.h"
#include "shim/config/config.h"
#include "shim/config/mask.h"
#include "shim/main/diagnostics.h"
#include "shim/main/discover.h"
#include "shim/main/options.h"
#include "shim/main/process_metrics.h"
#include "shim/main/serve.h"
#include "shim/os/allocator.h"
#include "shim/os/crash_report.h"
#include "shim/os/logger.h"
#include "shim/os/notify.h"
#include "shim/os/posix_file.h"
#include "shim/os/process.h"
#include "shim/os/signals.h"
#include "shim/os/system.h"

#ifdef KEELSON_ASAN
#include <sanitizer/lsan_interface.h>
#endif

extern char** environ;

namespace keelson::main {

namespace {

std::string read_file(const std::string& path, std::string& contents) {
  std::ifstream in(path, std::ios::binary);
  if (!in) return "open " + path + ": " + base::errno_text(errno);
  // Not through rdbuf(), which hides errors: a folder would be an empty file.
  char buffer[4096];
  while (in.read(buffer, sizeof buffer) || in.gcount() > 0) {
    contents.append(buffer, static_cast<size_t>(in.gcount()));
  }
  return in.bad() ? "read " + path + ": " + base::errno_text(errno) : "";
}

// The program's name and its arguments.
using CommandLine = std::vector<std::string>;

// Leaves no password in the process list.
CommandLine take_command_line(int argc, char** argv) {
  const CommandLine original(argv, argv + argc);
  const CommandLine shown = config::masked(original);
  for (size_t i = 1; i < shown.size(); ++i) os::conceal_argument(argv[i], shown[i]);
  return original;
}

config::Sources sources(const CommandLine& line) {
  config::Sources out;
  out.program = line.front();
  out.arguments.assign(line.begin() + 1, line.end());
  for (char** entry = environ; *entry; ++entry) {
    std::string text = *entry;
    size_t equals = text.find('=');
    if (equals == std::string::npos) continue;
    out.environment.emplace_back(text.substr(0, equals), text.substr(equals + 1));
  }
  out.read_file = read_file;
  return out;
}

// Notes come from the configuration, before there was a logger.
void write_notes(const std::vector<config::Note>& notes, base::Logger& logger) {
  constexpr std::string_view kCaller = "config/load.cc:1";
  for (const config::Note& note : notes) {
    auto f = note.fields;
    if (!note.advice.empty()) f.emplace_back("advice", note.advice);
    if (f.empty()) {
      logger.write(note.level, kCaller, note.message, {});
    } else if (f.size() == 1) {
      logger.write(note.level, kCaller, note.message, {{f[0].first, f[0].second}});
    } else {
      logger.write(note.level, kCaller, note.message,
                   {{f[0].first, f[0].second}, {f[1].first, f[1].second}});
    }
  }
}

void log_arguments(const CommandLine& line, base::Logger& logger) {
  KEELSON_LOG(logger, kInfo, "Running: ", {"args", config::masked(line)});
}

int fail_start(const std::string& error, base::Logger& logger, bool in_discovery = false) {
  KEELSON_LOG(logger, kFatal, in_discovery ? "discovery failed" : "failed to start the server",
              {"error", config::masked(error)});
  return 1;
}

void notify_ready(bool clear_status, base::Logger& logger) {
  KEELSON_LOG(logger, kInfo, "notifying init daemon");
  const char* address = std::getenv("NOTIFY_SOCKET");
  if (address) {
    std::string error = os::notify(address, clear_status ? "READY=1\nSTATUS=" : "READY=1");
    if (!error.empty()) {
      KEELSON_LOG(logger, kError, "failed to notify systemd for readiness", {"error", error});
      return;
    }
  }
  KEELSON_LOG(logger, kInfo, "successfully notified init daemon");
}

void notify_not_ready(std::string_view cause, base::Logger& logger) {
  KEELSON_LOG(logger, kError, "not reporting readiness to the init daemon", {"cause", cause});
  const char* address = std::getenv("NOTIFY_SOCKET");
  if (address == nullptr) return;
  const std::string error = os::notify(address, "STATUS=" + std::string(cause));
  if (!error.empty()) KEELSON_LOG(logger, kError, "failed to notify systemd", {"error", error});
}

// One record of what the server runs with, under etcd's names.
void log_settings(const Startup& startup, base::Logger& logger) {
  const config::Config& config = startup.config;
  const config::Values& values = config.values;
  KEELSON_LOG(logger, kInfo, "starting an etcd server", {"etcd-version", base::kEtcdVersion},
              {"keelson-version", base::kKeelsonVersion}, {"git-sha", base::kKeelsonCommit},
              {"backend", startup.backend().name}, {"member-initialized", startup.initialized},
              {"name", config.name}, {"data-dir", config.data_dir},
              {"heartbeat-interval", config.heartbeat},
              {"election-timeout", config.election_timeout},
              {"snapshot-count", values.number("snapshot-count")},
              {"snapshot-catchup-entries", values.number("snapshot-catchup-entries")},
              {"initial-advertise-peer-urls", config::texts_of(config.advertise_peer)},
              {"listen-peer-urls", config::texts_of(config.listen_peer)},
              {"advertise-client-urls", startup.client_urls()},
              {"listen-client-urls", config::texts_of(startup.config.listen_client)},
              {"listen-metrics-urls", config::texts_of(startup.config.listen_metrics)},
              {"cors", config.values.list("cors")},
              {"host-whitelist", config.values.list("host-whitelist")},
              {"initial-cluster", config.initial_cluster},
              {"initial-cluster-state", values.text("initial-cluster-state")},
              {"initial-cluster-token", config.cluster_token},
              {"quota-backend-bytes", values.integer("quota-backend-bytes")},
              {"auto-compaction-mode", values.text("auto-compaction-mode")},
              {"auto-compaction-retention", values.text("auto-compaction-retention")},
              {"memory-limit-bytes", startup.memory.data},
              {"max-request-bytes", static_cast<uint64_t>(config.limits.max_request_bytes)},
              {"max-concurrent-streams", uint64_t{config.limits.max_concurrent_streams}},
              {"feature-gates", values.text("feature-gates")}, {"v2-deprecation", "write-only"});
}

// Serves until a signal. Returns the exit code, or minus the signal to die by.
int run(const config::Outcome& outcome, base::Clock& clock, base::Logger& logger) {
  const config::Config& config = outcome.config;
  auto files = os::make_posix_file_system();
  bool initialized = false;
  if (base::traits(config.backend).raft) {
    std::string wal = config.values.text("wal-dir");
    if (wal.empty()) wal = config.data_dir + "/member/wal";
    (void)wal::Wal::exists(*files, wal, initialized);  // opening the log reports an error there
  }
  os::OpenSslDigests digests;
  absl::StatusOr<Startup> made =
      make_startup(config, initialized, os::memory_bound(), os::descriptor_limit());
  if (!made.ok()) return fail_start(base::error_text(made.status()), logger);
  Startup startup = *std::move(made);
  startup.findings = config_findings(outcome.notes);

  log_settings(startup, logger);
  warn_about_certificates(startup, *files, clock, logger);

  os::SystemThreads threads;
  auto random = os::make_system_random();
  base::Registry registry;
  add_process_metrics(startup, registry);
  Runtime runtime{clock, threads, digests, *files, *random, logger, registry};

  std::optional<os::Signals> signals;
  int signal = 0;
  Lifecycle lifecycle;
  bool discovery_failed = false;
  lifecycle.discover = [&](Startup& out) {
    absl::Status found = discover(digests, logger, out);
    discovery_failed = !found.ok() && config.discovery.asked_for();
    return found;
  };
  lifecycle.before_ready = [&] { signals.emplace(); };
  bool has_status = false;
  lifecycle.not_ready = [&](std::string_view cause) {
    has_status = true;
    notify_not_ready(cause, logger);
  };
  lifecycle.ready = [&] { notify_ready(has_status, logger); };
  lifecycle.wait_for_stop = [&] {
    signal = signals->wait();
    KEELSON_LOG(logger, kInfo, "received signal; shutting down",
                {"signal", os::Signals::name_of(signal)});
  };
  const absl::Status status = serve(std::move(startup), runtime, lifecycle);
  if (!status.ok()) return fail_start(base::error_text(status), logger, discovery_failed);
  return -signal;
}

int start(const CommandLine& line) {
  os::tune_allocator();
  os::Signals::ignore_pipe();
  if (getpid() == 1) os::Signals::exit_at_once();
  os::raise_descriptor_limit();
  os::SystemClock clock;
  config::Outcome outcome = config::load(sources(line));
  cli::print_outcome(outcome);

  std::unique_ptr<base::Logger> logger;
  os::make_logger({}, clock, logger);
  if (outcome.exit_code >= 0) {
    if (!outcome.notes.empty()) log_arguments(line, *logger);
    write_notes(outcome.notes, *logger);
    return outcome.exit_code;
  }
  if (outcome.config.values.boolean("enable-core-dumps")) os::allow_core_files();
  std::unique_ptr<base::Logger> chosen;
  std::string error = os::make_logger(log_options(outcome.config.log), clock, chosen);
  if (!error.empty()) {
    log_arguments(line, *logger);
    KEELSON_LOG(*logger, kWarn, "failed to verify flags", {"error", error});
    return 1;
  }
  log_arguments(line, *chosen);
  write_notes(outcome.notes, *chosen);
  int result = run(outcome, clock, *chosen);
  return result;
}

// Before the constructors of shared libraries, since gRPC's opens a descriptor.
[[gnu::section(".preinit_array"),
  gnu::used]] void (*const kFillStandardStreams)() = os::fill_standard_streams;

}  // namespace

}  // namespace keelson::main

int main(int argc, char** argv) {
  keelson::os::forbid_core_files();
  const keelson::main::CommandLine line = keelson::main::take_command_line(argc, argv);
#if !defined(KEELSON_ASAN) && !defined(KEELSON_TSAN)  // a sanitizer's own report says more
  const keelson::os::SignalStack signal_stack;
  keelson::os::report_crashes(keelson::base::kKeelsonVersion, keelson::base::kKeelsonCommit);
#endif
  keelson::os::start_allocator_thread();
  // Protobuf would write a plain-text line into the log for every malformed request.
  google::protobuf::SetLogHandler(nullptr);
  const std::optional<int> code = keelson::cli::run_subcommand({line.begin() + 1, line.end()});
  const int result = code ? *code : keelson::main::start(line);
  std::fflush(stdout);
#ifdef KEELSON_ASAN
  __lsan_do_leak_check();  // no exit handler will run it
#endif
  if (result < 0) keelson::os::Signals::die_by(-result);
  keelson::os::exit_process(result);
}
