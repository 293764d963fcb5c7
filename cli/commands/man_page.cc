// The man page, keelson(1).

#include "absl/strings/str_replace.h"
#include "cli/commands/manual.h"
#include "cli/commands/server_flags.h"
#include "shim/config/text.h"

namespace keelson::cli {

namespace {

constexpr std::string_view kManHead = R"(.nh
.ad l
.SH NAME
keelson \- key\-value store compatible with the etcd v3 API
.SH SYNOPSIS
.B keelson
[flags]
)";

constexpr std::string_view kManDescription = R"(.SH DESCRIPTION
Keelson serves the etcd v3 API to kube\-apiserver and other etcd clients.
It stores data in a Raft cluster, or in PostgreSQL, MySQL, MariaDB or SQLite.
With every backend, all data must fit in RAM.
.SH OPTIONS
)";

constexpr std::string_view kManTail = R"(.SH ENVIRONMENT
.TP
.B ETCD_*, KINE_*
Server flags; see OPTIONS.
.TP
.B KEELSON_MIGRATE_FROM, KEELSON_MIGRATE_TO
Defaults for \-\-from and \-\-to. They keep passwords out of the process list.
.TP
.B TMPDIR
Directory for the temporary snapshot of an etcd:URL source, and for values that do not fit in
memory when a command reads a whole store.
.TP
.B NOTIFY_SOCKET
Socket on which the server notifies systemd that it is ready.
.SH SIGNALS
.TP
.B SIGTERM, SIGINT
Shut down the server after in\-flight requests have completed.
The process then terminates with the same signal.
.TP
.B SIGUSR1
Start the cutover of a live migration.
.SH EXIT STATUS
.TP
.B 0
Success.
.TP
.B 1
The configuration is invalid, or the server or command failed.
.TP
.B 2
Usage error, such as an unknown flag.
.SH FILES
.TP
.I /etc/default/keelson
Environment variables of the systemd service in the Debian package.
.TP
.I /var/lib/keelson
Data of that service.
.SH SEE ALSO
.BR etcd (1),
.BR etcdctl (1),
.BR systemd.service (5)
)";

// Escapes a line so that dashes stay ASCII and its first character does not start a request.
std::string roff_line(std::string_view text) {
  const bool is_request = text.starts_with('.') || text.starts_with('\'');
  return (is_request ? "\\&" : "") +
         absl::StrReplaceAll(std::string(text), {{"\\", "\\e"}, {"-", "\\-"}}) + "\n";
}

std::string man_paragraphs(std::string_view text) {
  std::string out;
  for (const std::string_view paragraph : config::split(text, '\n')) {
    if (!paragraph.empty()) out += (out.empty() ? "" : ".PP\n") + roff_line(paragraph);
  }
  return out;
}

std::string man_entry(std::string_view term, std::string_view text) {
  return ".TP\n.B " + roff_line(term) + roff_line(text);
}

std::string man_flag(const Flag& flag, std::string_view text) {
  return man_entry(flag.synopsis(), text) +
         (flag.has_default() ? "Default: " + roff_line(flag.default_value) : "");
}

std::string man_command(const Command& command) {
  std::string out = ".SS " + roff_line(command.title());
  out += man_paragraphs(std::string(command.summary) + ".\n" + std::string(command.description));
  for (const Term& term : command.terms) out += man_entry(term.name, term.text);
  if (!command.flags.empty()) out += ".PP\nFlags:\n";
  for (const Flag& flag : command.flags) out += man_flag(flag, flag.help);
  return out;
}

}  // namespace

std::string man_page(CommandTable table, std::string_view version, std::string_view date) {
  std::string out = ".TH KEELSON 1 \"" + std::string(date) + "\" \"keelson " +
                    std::string(version) + "\" \"User Commands\"\n";
  out += kManHead;
  for (const Command& command : table) {
    if (command.handler == nullptr) continue;
    out += ".br\n.B " + roff_line(command.title()) + roff_line(command.usage);
  }
  out += kManDescription;
  out += man_paragraphs(kServerFlagRules) + man_flag(kHelpFlag, kHelpFlag.help);
  for (const ServerFlagGroup& group : server_flag_groups()) {
    out += ".SS " + roff_line(group.title);
    for (const config::FlagSpec& spec : group.flags) out += man_flag(to_flag(spec), help_of(spec));
  }
  out += ".SH COMMANDS\n";
  for (const Command& command : table) out += man_command(command);
  out += kManTail;
  return out;
}

}  // namespace keelson::cli
