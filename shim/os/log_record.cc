#include "shim/os/log_record.h"

#include <time.h>

#include <charconv>
#include <cmath>
#include <cstdio>

#include "api/base/bytes.h"
#include "api/base/duration_text.h"
#include "api/base/utf8.h"

namespace keelson::os {

namespace {

using base::LogField;

// As etcd's logger writes JSON.
std::string log_escape(const base::Character& character) {
  if (!character.valid) return "\\ufffd";
  return character.code < ' ' ? "\\u00" + base::hex_bytes(character.bytes) : "";
}

void append_string(std::string& out, std::string_view text) {
  out += base::double_quote(text, log_escape);
}

void append_double(std::string& out, double v) {
  if (!std::isfinite(v)) {
    // JSON has no such numbers.
    out.append(std::isnan(v) ? "\"NaN\"" : v > 0 ? "\"+Inf\"" : "\"-Inf\"");
    return;
  }
  char buffer[512];
  out.append(buffer,
             std::to_chars(buffer, buffer + sizeof buffer, v, std::chars_format::fixed).ptr);
}

struct AppendValue {
  std::string& out;
  void operator()(const std::string& v) { append_string(out, v); }
  void operator()(int64_t v) { out.append(std::to_string(v)); }
  void operator()(uint64_t v) { out.append(std::to_string(v)); }
  void operator()(double v) { append_double(out, v); }
  void operator()(bool v) { out.append(v ? "true" : "false"); }
  void operator()(base::Duration v) { append_string(out, base::duration_text(v)); }
  void operator()(const std::vector<std::string>& list) {
    out.push_back('[');
    for (size_t i = 0; i < list.size(); ++i) {
      if (i > 0) out.push_back(',');
      append_string(out, list[i]);
    }
    out.push_back(']');
  }
};

void append_member(std::string& out, std::string_view name, const LogField::Value& value) {
  if (out.back() != '{') out.push_back(',');
  append_string(out, name);
  out.push_back(':');
  std::visit(AppendValue{out}, value);
}

}  // namespace

std::string_view level_name(base::LogLevel level) {
  constexpr std::string_view kNames[] = {"debug", "info", "warn", "error", "panic", "fatal"};
  return kNames[static_cast<int>(level)];
}

std::string timestamp(base::WallTime time) {
  const absl::Time moment = absl::FromUnixNanos(time.since_epoch.count());
  const absl::TimeZone zone = local_zone_at(moment);
  const bool is_utc = zone.At(moment).offset == 0;
  return absl::FormatTime(is_utc ? "%Y-%m-%dT%H:%M:%E6SZ" : "%Y-%m-%dT%H:%M:%E6S%z", moment, zone);
}

absl::TimeZone local_zone_at(absl::Time moment) {
  const time_t seconds = absl::ToTimeT(moment);
  tm local{};
  localtime_r(&seconds, &local);
  return absl::FixedTimeZone(static_cast<int>(local.tm_gmtoff));
}

std::string json_line(const LogRecord& record) {
  std::string out = "{";
  append_member(out, "level", std::string(level_name(record.level)));
  append_member(out, "ts", timestamp(record.time));
  append_member(out, "caller", std::string(record.caller));
  append_member(out, "msg", std::string(record.message));
  for (const LogField& field : record.fields) append_member(out, field.name, field.value);
  out.append("}\n");
  return out;
}

std::string console_line(const LogRecord& record) {
  std::string out = timestamp(record.time);
  for (std::string_view column : {level_name(record.level), record.caller, record.message}) {
    out.push_back('\t');
    out.append(column);
  }
  if (record.fields.size() > 0) {
    std::string fields = "{";
    for (const LogField& field : record.fields) append_member(fields, field.name, field.value);
    out.append("\t").append(fields).append("}");
  }
  out.push_back('\n');
  return out;
}

}  // namespace keelson::os
