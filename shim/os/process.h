// What the kernel knows about this process and this machine: memory limits, descriptors, figures.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"

namespace keelson::os {

// Bytes of memory that this process may use, and where the figure comes from.
struct MemoryBound {
  uint64_t bytes = 0;  // the smallest of the limits
  std::string source;  // "machine" or the path of the control group's file
};

// The machine's memory and every control group (version 1 and 2) from the process's own up to the
// root; the smallest counts. `root` stands in front of /proc and /sys in tests.
MemoryBound memory_bound(const std::string& root = "");

// The smallest CPU quota of those control groups, rounded up to whole cores. None if there is none.
std::optional<uint64_t> cpu_limit(const std::string& root = "");

// The cores that this process may run on, but no more than cpu_limit(); at least 1. All calls give
// the result of the first, so that the pools agree.
size_t usable_cores();

// Descriptors open now, and the soft limit of this process.
uint64_t open_descriptors();
uint64_t descriptor_limit();
// Bytes of address space that this process may use; 2^64 - 1 rounded to a double when unlimited, as
// Prometheus' client shows it.
double virtual_memory_limit();
// Raises the soft limit to the hard one, as Go's runtime does at start.
void raise_descriptor_limit();

// Opens /dev/null in the place of standard streams that are closed. Else the first files and
// sockets would get their numbers, and log lines would be written into them. Called first of all.
void fill_standard_streams();

// From now on a crash leaves no core file, which would have all values in plaintext. Unlike
// disable_core_dumps(), it leaves debuggers, profilers and /proc/PID alone where it can.
void forbid_core_files();
// Undoes that, up to the hard limit on core files. REQUIRES: disable_core_dumps() was not called.
void allow_core_files();

// Makes the process non-dumpable: no core dumps, and no ptrace or /proc/PID/mem without
// CAP_SYS_PTRACE. Thread-safe and idempotent. Fails only if a sandbox forbids prctl().
absl::Status disable_core_dumps();

// Flushes the standard streams and ends the process, without destructors of static objects or exit
// handlers. gRPC's threads cannot be joined, and would crash in the OpenSSL that those have freed.
[[noreturn]] void exit_process(int code);

// Overwrites the part in which `argument`, an element of main()'s argv, differs from `shown` with
// asterisks. Every local user can read those arguments in the process list.
void conceal_argument(char* argument, std::string_view shown);

// The value of an environment variable; nothing if it is not set.
std::optional<std::string> find_variable(const std::string& name);

// The arguments that the process list shows for this process, its own name first.
std::vector<std::string> command_line();

struct ProcessFigures {
  double cpu_seconds = 0;         // user and system, all threads
  double start_time_seconds = 0;  // since the Unix epoch
  uint64_t resident_bytes = 0;
  uint64_t virtual_bytes = 0;
  uint64_t network_received_bytes = 0, network_sent_bytes = 0;  // of the network namespace
};
ProcessFigures process_figures();

}  // namespace keelson::os
