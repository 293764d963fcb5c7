#include "cli/commands/undo_flags.h"

#include <algorithm>

#include "api/base/duration_text.h"
#include "api/base/text.h"
#include "cli/commands/past_access.h"
#include "cli/commands/restore_flags.h"
#include "shim/config/text.h"

namespace keelson::cli {

namespace {

// As kubectl takes them: TYPE/NAME..., or TYPE NAME....
absl::StatusOr<std::vector<history::ObjectName>> parse_object_names(
    const std::vector<std::string>& operands) {
  const bool shares_type = operands.size() > 1 && operands[0].find('/') == std::string::npos;
  std::vector<history::ObjectName> out;
  for (size_t i = shares_type ? 1 : 0; i < operands.size(); ++i) {
    const std::string text = (shares_type ? operands[0] + "/" : "") + operands[i];
    const std::vector<std::string_view> parts = base::split(text, '/');
    if (parts.size() != 2 || parts[0].empty() || parts[1].empty()) {
      return usage_error("an object is TYPE/NAME, such as namespace/shop or deployment/web; not " +
                         config::quoted(text));
    }
    history::ObjectName& name = out.emplace_back(std::string(parts[0]), std::string(parts[1]), "");
    if (name.is_namespace()) name.name_space = name.name;
  }
  return out;
}

absl::StatusOr<std::optional<absl::Time>> parse_moment(const FlagValues& flags,
                                                       const std::string& name, absl::Time now) {
  if (!flags.is_set(name)) return std::nullopt;
  if (const std::optional<absl::Time> time = parse_time(flags.text(name))) return time;
  const std::optional<base::Duration> age = base::parse_duration(flags.text(name));
  if (age && age->count() >= 0) return now - absl::FromChrono(*age);
  return usage_error("--" + name + " must be an age such as 2h, or RFC 3339 with a time zone, " +
                     "such as 2026-01-31T14:05:00Z; not " + config::quoted(flags.text(name)));
}

// That of --namespace, or else the only one that is named, or else kubectl's default.
absl::StatusOr<std::string> namespace_of_objects(const FlagValues& flags,
                                                 const std::vector<history::ObjectName>& names) {
  if (flags.all("namespace").size() > 1) return usage_error("--namespace may be given only once");
  if (flags.is_set("namespace")) return flags.text("namespace");
  const auto namespaces = std::ranges::count_if(names, &history::ObjectName::is_namespace);
  if (namespaces != 1) return "default";
  return std::ranges::find_if(names, &history::ObjectName::is_namespace)->name;
}

}  // namespace

absl::StatusOr<history::HistoryOptions> parse_history_flags(const FlagValues& flags,
                                                            absl::Time now) {
  KEELSON_RETURN_IF_ERROR(reject_empty_values(flags, {"namespace", "resource", "name", "prefix"}));
  if (flags.boolean("show-values") && !flags.boolean("diff"))
    return usage_error("--show-values requires --diff");
  history::HistoryOptions out{
      .selection = {storage_root(flags), flags.all("namespace"), flags.all("resource"),
                    flags.all("name"), flags.all("prefix")},
      .every_change = flags.boolean("all"),
      .with_values = flags.boolean("diff")};
  KEELSON_ASSIGN_OR_RETURN(out.selection.objects, parse_object_names(flags.operands()));
  // As for `undo`, a namespace stands for its objects too.
  std::vector<history::ObjectName>& objects = out.selection.objects;
  if (std::ranges::all_of(objects, &history::ObjectName::is_namespace)) {
    for (const history::ObjectName& each : objects) out.selection.namespaces.push_back(each.name);
    objects.clear();
  }
  KEELSON_ASSIGN_OR_RETURN(out.since, parse_moment(flags, "since", now));
  KEELSON_ASSIGN_OR_RETURN(out.until, parse_moment(flags, "until", now));
  if (out.since && out.until && out.since > out.until)
    return usage_error("--since is later than --until");
  return out;
}

absl::StatusOr<undo::UndoOptions> parse_undo_flags(const FlagValues& flags) {
  KEELSON_RETURN_IF_ERROR(reject_empty_values(flags, {"namespace"}));
  undo::UndoOptions out;
  KEELSON_ASSIGN_OR_RETURN(out.names, parse_object_names(flags.operands()));
  if (out.names.empty()) return usage_error("name what to undo, such as namespace/shop");
  KEELSON_ASSIGN_OR_RETURN(const std::string name_space, namespace_of_objects(flags, out.names));
  for (history::ObjectName& name : out.names) {
    if (!name.is_namespace()) name.name_space = name_space;
  }
  out.root = storage_root(flags);
  KEELSON_ASSIGN_OR_RETURN(out.target, parse_restore_target(flags));
  out.controllers_stopped = flags.boolean("controllers-stopped");
  const std::optional<base::Duration> check_time = base::parse_duration(flags.text("check-after"));
  if (!check_time || check_time->count() < 0)
    return usage_error("--check-after must be a duration, such as 20s");
  out.check_time = *check_time;
  if (wants_json(flags) && !flags.boolean("yes") && !flags.boolean("dry-run"))
    return usage_error("JSON output requires --yes or --dry-run");
  return out;
}

}  // namespace keelson::cli
