#include "cli/commands/history.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_format.h"
#include "api/base/shell.h"
#include "api/base/text.h"
#include "api/base/utf8.h"
#include "backends/transfer/history/history.h"
#include "backends/transfer/history/row_json.h"
#include "cli/commands/hidden_values.h"
#include "cli/commands/json_text.h"
#include "cli/commands/output.h"
#include "cli/commands/undo_flags.h"
#include "cli/commands/value_diff.h"
#include "shim/os/system.h"

namespace keelson::cli {

namespace {

// Prints each row as it comes.
class HistoryPrinter {
 public:
  HistoryPrinter(bool json, history::CommandContext context, const HiddenValues& hidden)
      : json_(json), context_(std::move(context)), hidden_(hidden) {}

  size_t rows() const { return rows_; }

  void print(const history::Row& row) {
    const bool is_first = rows_++ == 0;
    if (!json_) return print_result((is_first ? heading(row) : "") + text_of(row));
    nlohmann::ordered_json json = history::row_json(row, context_);
    if (has_values(row)) {
      const bool is_hidden = hidden_.hides(row);
      json["hidden"] = is_hidden;
      if (!is_hidden) json["diff"] = diff_values(*row.old_value, *row.new_value);
    }
    print_result((is_first ? kJsonStart : ",") + json_line(json));
  }

  void finish(const history::HistoryReport& report) const {
    if (!json_) return;
    const std::string members = json_line(history::report_json(report)).substr(1);
    print_result((rows_ == 0 ? kJsonStart : "") + ("]," + members));
  }

 private:
  static constexpr char kJsonStart[] = "{\"changes\":[\n";
  static constexpr size_t kListedKeys = 5;

  static bool has_values(const history::Row& row) { return row.old_value && row.new_value; }

  static std::string heading(const history::Row& row) {
    return absl::StrFormat("%s%10s  CHANGE   OBJECT\n", row.time ? "TIME                " : "",
                           "REVISION");
  }

  std::string text_of(const history::Row& row) const {
    std::string out;
    // Rounded down, so that it is a --to-time before the change.
    if (row.time) out = absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", *row.time, absl::UTCTimeZone());
    absl::StrAppendFormat(&out, "%10d  %s  ", row.revision, std::string(name_of(row.kind)));
    const std::string indent(out.size() + 2, ' ');
    out += history::describe_key(row.key, context_.root);
    if (row.is_back) out += " (brought back)";
    if (row.continued) out += " (continued)";
    if (!row.manager.empty()) out += ", by " + base::printable(row.manager);
    if (row.cascade_size > 0) out += ", and with it:";
    out += "\n";
    const size_t listed = row.cascade_size <= kListedKeys + 1 ? row.cascade_size : kListedKeys;
    for (size_t i = 0; i < listed; ++i)
      out += indent + history::describe_key(row.cascade[i], context_.root) + "\n";
    if (listed < row.cascade_size)
      absl::StrAppendFormat(&out, "%s%d more\n", indent, row.cascade_size - listed);
    return has_values(row) ? out + diff_text(row) : out;
  }

  std::string diff_text(const history::Row& row) const {
    if (hidden_.hides(row))
      return "    (the value is hidden: it is a Secret, or may be encrypted)\n";
    const std::string diff = diff_values(*row.old_value, *row.new_value);
    std::string out;
    for (const std::string_view line : base::split(diff, '\n')) {
      if (!line.empty()) out.append("    ").append(line).append("\n");
    }
    return out;
  }

  const bool json_;
  const history::CommandContext context_;
  const HiddenValues& hidden_;
  size_t rows_ = 0;
};

void print_reach(const history::HistoryReport& report, const undo::Past& past, PastSource source,
                 size_t rows) {
  for (const std::string& note : report.notes) print_message("note: " + note);
  print_message((rows == 0 ? "No change matches in " : "These are from ") + past.name() +
                ", which has the " + history::describe_span(report.reach) + "." +
                (source == PastSource::kServer ? " For earlier changes, pass --backup-url." : ""));
}

void explain_empty_result(const history::Selection& selection) {
  if (selection.names_objects() && selection.prefixes.empty()) {
    print_message("note: objects were looked for below " + base::printable(selection.root) +
                  ". If kube-apiserver has another --etcd-prefix, pass that");
  }
  // Only a definition has the short names of its resource, and the past need not have that.
  std::vector<std::string> types = selection.types;
  for (const history::ObjectName& object : selection.objects) types.push_back(object.type);
  for (const std::string& type : types) {
    if (kubernetes::is_built_in_type(type)) continue;
    print_message("note: " + base::printable(type) +
                  " is no built-in resource. A custom one needs its plural name or its kind here, "
                  "not a short name");
  }
}

}  // namespace

absl::Status run_history(const FlagValues& flags) {
  KEELSON_ASSIGN_OR_RETURN(const history::HistoryOptions options,
                           parse_history_flags(flags, backup::wall_time(os::SystemClock())));
  KEELSON_ASSIGN_OR_RETURN(const PastSource source, choose_past_source(flags));
  PastAccess access;
  PastAccess::Options wanted{.source = source, .timeline_of = {std::nullopt, options.until}};
  if (source == PastSource::kServer) wanted.server = EndpointUse::kReadAny;
  KEELSON_RETURN_IF_ERROR(access.open(flags, wanted));
  HiddenValues hidden;
  if (options.with_values)
    KEELSON_RETURN_IF_ERROR(access.backups().finish(hidden.find(flags, source, access, options)));
  history::CommandContext context{options.selection.root, connection_flags(flags)};
  for (const std::string name : {"snapshot", "timeline"}) {
    if (flags.is_set(name)) context.flags += base::shell_flag(name, flags.text(name));
  }
  HistoryPrinter printer(wants_json(flags), std::move(context), hidden);
  const absl::StatusOr<history::HistoryReport> report =
      history::read_history(access.past(), options, access.values(), [&](const history::Row& row) {
        access.backups().progress().end();
        printer.print(row);
      });
  KEELSON_RETURN_IF_ERROR(access.backups().finish(report.status()));
  printer.finish(*report);
  flush_results();
  print_reach(*report, access.past(), source, printer.rows());
  if (printer.rows() == 0) explain_empty_result(options.selection);
  return absl::OkStatus();
}

}  // namespace keelson::cli
