// The command line of the tools beside the server. Pure but for the environment that it is given.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "backends/migrate/migrate.h"
#include "shim/client/client_target.h"
#include "shim/config/tool_flag.h"

namespace keelson::main {

// The value of a variable, or "".
using Environment = std::function<std::string(const std::string& name)>;

class ToolFlags {
 public:
  // "" or what is wrong: a flag that is not in the table, a value that is missing or is none of the
  // choices. The last one counts. -h is --help, -w is --write-out.
  std::string read(std::span<const config::ToolFlag> table,
                   const std::vector<std::string>& arguments);

  bool has(std::string_view name) const { return values_.contains(name); }
  std::string text(std::string_view name, std::string fallback = "") const;
  bool on(std::string_view name) const { return text(name) == "true"; }

 private:
  std::map<std::string, std::string, std::less<>> values_;
};

// --etcd-prefix without slashes at its end.
std::string prefix(std::string text);
// --from or --to, or the variable in its place.
std::string read_endpoint(const ToolFlags& flags, const Environment& environment,
                          std::string_view name, migrate::Endpoint& out);
// What there is to say of the store that is read, --from first. "" or what is wrong.
std::string read_source(const ToolFlags& flags, const Environment& environment,
                        migrate::Options& out, ClientFiles& client);

// Two columns, the second from `width` on.
void append_row(std::string& out, std::string_view left, size_t width, std::string_view right);
// The rows of all flags.
void append_flags(std::string& out, std::span<const config::ToolFlag> table);

}  // namespace keelson::main
