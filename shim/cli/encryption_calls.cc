#include "shim/cli/encryption_calls.h"

#include <absl/time/time.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include "api/base/check.h"
#include "shim/cli/columns.h"
#include "shim/cli/progress_line.h"
#include "shim/cli/tool_flags.h"
#include "shim/client/client_target.h"
#include "shim/config/encryption_table.h"
#include "shim/rpc/encryption_service.h"
#include "shim/transport/client/client_connection.h"

namespace keelson::main {

namespace {

// The server reads all that it has stored before it answers.
constexpr base::Duration kPatience = std::chrono::minutes(10);

const config::EncryptionCommand& command_of(std::string_view name) {
  const auto commands = config::encryption_command_table();
  const auto at = std::ranges::find(commands, name, &config::EncryptionCommand::name);
  KEELSON_CHECK(at != commands.end(), "the table has the command");
  return *at;
}

std::string help(const config::EncryptionCommand& command) {
  std::string out = "usage: keelson encryption " + std::string(command.name) +
                    " [--endpoint URL] [FLAG...]\n\n" + std::string(command.text) + ".\n\n";
  append_flags(out, command.flags);
  return out;
}

std::string ask(const ToolFlags& flags, const std::string& method, std::string& answer) {
  const std::string endpoint = flags.text("endpoint", "http://127.0.0.1:2379");
  transport::ClientTarget target;
  std::string wrong =
      parse_target(endpoint, {flags.text("cacert"), flags.text("cert"), flags.text("key")}, target);
  std::unique_ptr<transport::ClientConnection> connection;
  if (wrong.empty()) wrong = transport::ClientConnection::open(target, kPatience, connection);
  if (!wrong.empty()) return endpoint + ": " + wrong;
  const std::string nothing;
  const transport::CallEnd end =
      connection->call("/keelson.Encryption/" + method, {&nothing, 1}, [&](std::string_view part) {
        answer = part;
        return true;
      });
  return end.ok() ? "" : endpoint + ": " + end.text;
}

int fail(const std::string& wrong) {
  say("error: " + wrong);
  return 1;
}

// What all of them do around `run`.
template <class Run>
int command(std::string_view name, const std::vector<std::string>& arguments, Run run) {
  const config::EncryptionCommand& self = command_of(name);
  ToolFlags flags;
  if (const std::string wrong = flags.read(self.flags, arguments); !wrong.empty()) {
    say("error: " + wrong + "\n`keelson encryption " + std::string(name) +
        " --help` lists the flags");
    return 2;
  }
  if (flags.on("help")) {
    std::fputs(help(self).c_str(), stdout);
    return 0;
  }
  return run(flags);
}

std::string report_of(const ToolFlags& flags, const std::string& method,
                      model::EncryptionReport& out) {
  std::string answer;
  std::string wrong = ask(flags, method, answer);
  if (wrong.empty() && !rpc::decode(answer, out)) wrong = "the server's answer does not parse";
  return wrong;
}

std::string day_of(int64_t made_ms) {
  return absl::FormatTime("%Y-%m-%d %H:%M", absl::FromUnixMillis(made_ms), absl::UTCTimeZone());
}

}  // namespace

std::string status_table(const model::EncryptionReport& report) {
  std::vector<std::vector<std::string>> rows = {
      {"KEY", "SEED OF (UTC)", "NEW VALUES", "VALUES", "BYTES"}};
  const bool protects = std::ranges::any_of(report.seeds, &model::EncryptionReport::Seed::writes);
  for (const model::EncryptionReport::Seed& seed : report.seeds) {
    rows.push_back({safe(seed.key), day_of(seed.made_ms), seed.writes ? "yes" : "no",
                    std::to_string(seed.values), std::to_string(seed.bytes)});
  }
  rows.push_back({"plain text", "", protects ? "if not protected" : "yes",
                  std::to_string(report.plain_values), std::to_string(report.plain_bytes)});
  std::string out = aligned(rows, 3) + "\nCounted up to revision " +
                    std::to_string(report.revision) +
                    ", the last checkpoint's; not what the log alone has since then.\n";
  out += report.conforms ? "All stored data are as the encryption configuration says.\n"
                         : "Stored data are being brought to conform to the configuration.\n";
  if (report.exposed_values > 0) {
    out += "Plaintext values that should be encrypted: " + std::to_string(report.exposed_values) +
           "\n";
  }
  if (!report.complaint.empty()) out += "Warning: " + safe(report.complaint) + "\n";
  return out;
}

std::string status_json(const model::EncryptionReport& report) {
  using Json = nlohmann::ordered_json;
  Json out = {{"seeds", Json::array()}};
  for (const model::EncryptionReport::Seed& seed : report.seeds) {
    out["seeds"].push_back({{"id", std::to_string(seed.id)},
                            {"key", seed.key},
                            {"made_ms", seed.made_ms},
                            {"writes", seed.writes},
                            {"values", seed.values},
                            {"bytes", seed.bytes}});
  }
  out["plain"] = {{"values", report.plain_values}, {"bytes", report.plain_bytes}};
  out["revision"] = report.revision;
  out["conforms"] = report.conforms;
  out["complaint"] = report.complaint;
  out["exposed"] = report.exposed_values;
  return out.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

int status_command(const std::vector<std::string>& arguments) {
  return command("status", arguments, [](const ToolFlags& flags) {
    model::EncryptionReport report;
    if (const std::string wrong = report_of(flags, "Status", report); !wrong.empty())
      return fail(wrong);
    const bool json = flags.text("write-out") == "json";
    std::fputs((json ? status_json(report) : status_table(report)).c_str(), stdout);
    return 0;
  });
}

int verify_command(const std::vector<std::string>& arguments) {
  return command("verify", arguments, [](const ToolFlags& flags) {
    model::EncryptionReport report;
    if (const std::string wrong = report_of(flags, "Verify", report); !wrong.empty())
      return fail(wrong);
    int64_t sealed = 0;
    for (const model::EncryptionReport::Seed& seed : report.seeds) sealed += seed.values;
    const std::string text = flags.text("write-out") == "json"
                                 ? "{\"opened\":" + std::to_string(sealed) + "}\n"
                                 : "all " + std::to_string(sealed) + " sealed values open\n";
    std::fputs(text.c_str(), stdout);
    return 0;
  });
}

int rotate_command(const std::vector<std::string>& arguments) {
  return command("rotate", arguments, [](const ToolFlags& flags) {
    std::string answer;
    if (const std::string wrong = ask(flags, "Rotate", answer); !wrong.empty()) return fail(wrong);
    const bool json = flags.text("write-out") == "json";
    std::fputs(json ? "{}\n"
                    : "new values have another seed; `keelson encryption status` tells how far "
                      "the stored ones are\n",
               stdout);
    return 0;
  });
}

}  // namespace keelson::main
