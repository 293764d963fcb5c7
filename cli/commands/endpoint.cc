#include "cli/commands/endpoint.h"

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "api/base/bytes.h"
#include "api/base/utf8.h"
#include "api/proto/rpc.grpc.pb.h"
#include "cli/commands/call_server.h"
#include "cli/commands/json_text.h"
#include "cli/commands/output.h"
#include "cli/commands/password_prompt.h"
#include "cli/commands/runtime.h"
#include "shim/client/call_status.h"
#include "shim/config/mask.h"
#include "shim/config/text.h"

namespace keelson::cli {

namespace {

using etcdserverpb::MemberListResponse;

constexpr char kEndpointsVariable[] = "ETCDCTL_ENDPOINTS";
constexpr base::Duration kMemberListTimeout = std::chrono::seconds(5);  // etcdctl's default

// A server to run a command on.
struct Server {
  std::string name;  // from the member list, else ""
  Endpoint endpoint;
  absl::Status status;  // why the command cannot run there
};

// Not every command has these flags.
bool is_enabled(const FlagValues& flags, std::string_view name) {
  return flags.is_set(name) && flags.boolean(name);
}

absl::StatusOr<Endpoint> make_endpoint(std::string url, const FlagValues& flags,
                                       const ClientFlags& client_flags) {
  client::Target target;
  if (url.starts_with("unix://") || url.starts_with("unix:/")) {
    target.unix_path = url.substr(url.starts_with("unix://") ? 7 : 5);
    if (target.unix_path.empty()) return absl::InvalidArgumentError("the socket's path is missing");
    target.credentials = client_flags.credentials;
    return Endpoint{std::move(url), std::move(target)};
  }
  const bool skip_verify = is_enabled(flags, "insecure-skip-tls-verify");
  if (skip_verify && url.find("://") == std::string::npos) url.insert(0, "https://");
  url = client_flags.with_scheme(url);
  KEELSON_ASSIGN_OR_RETURN(target, client_flags.target(url));
  target.verify = !skip_verify;
  return Endpoint{std::move(url), std::move(target)};
}

// `source` names the flag or variable that `list` is from.
absl::StatusOr<std::vector<Endpoint>> parse_endpoint_list(const std::string& source,
                                                          const std::string& list,
                                                          const FlagValues& flags,
                                                          const ClientFlags& client_flags) {
  std::vector<Endpoint> out;
  for (const std::string_view piece : config::split(list, ',')) {
    const std::string url(config::trim(piece));
    if (url.empty()) continue;
    absl::StatusOr<Endpoint> endpoint = make_endpoint(url, flags, client_flags);
    if (!endpoint.ok()) return usage_error(source + ": " + base::error_text(endpoint.status()));
    out.push_back(*std::move(endpoint));
  }
  if (out.empty()) return usage_error(source + " names no server");
  return out;
}

bool is_default_server(const Endpoint& endpoint) {
  const std::string address = endpoint.target.address();
  return !endpoint.target.tls && (address == "127.0.0.1:2379" || address == "localhost:2379");
}

// No command takes its server from these, but each shows that the default is not what is meant.
absl::Status check_other_variables(const Environment& environment) {
  const auto names_another = [](const std::string& variable) {
    return usage_error(variable + " names another server than the default: pass --endpoints");
  };
  if (!environment("ETCDCTL_DISCOVERY_SRV").empty()) return names_another("ETCDCTL_DISCOVERY_SRV");
  // A shell that has read a server's environment file also has its ETCD_BACKUP_URL.
  const std::string listeners = environment("ETCD_LISTEN_CLIENT_URLS");
  const auto has_default_port = [](std::string_view url) {
    return config::trim(url).ends_with(":2379");
  };
  if (listeners.empty() || std::ranges::any_of(config::split(listeners, ','), has_default_port))
    return absl::OkStatus();
  return names_another("ETCD_LISTEN_CLIENT_URLS");
}

// The member's own copy, which needs no quorum.
absl::StatusOr<MemberListResponse> list_members(const client::Target& target) {
  return call_server(target, kMemberListTimeout, &etcdserverpb::Cluster::Stub::MemberList);
}

// A learner does not list the members and takes no writes, so it is chosen only if no voting member
// responds. `members` then stays empty.
absl::StatusOr<Endpoint> first_responding(const std::vector<Endpoint>& endpoints,
                                          std::optional<MemberListResponse>& members) {
  std::string errors;
  const Endpoint* learner = nullptr;
  for (const Endpoint& endpoint : endpoints) {
    absl::StatusOr<MemberListResponse> listed = list_members(endpoint.target);
    if (listed.ok()) {
      members = *std::move(listed);
      return endpoint;
    }
    if (learner == nullptr &&
        client::is_etcd_error(listed.status(), {model::Error::kNotSupportedForLearner}))
      learner = &endpoint;
    errors += (errors.empty() ? "" : "; ") + base::error_text(listed.status());
  }
  if (learner != nullptr) return *learner;
  return absl::UnavailableError(errors);
}

absl::StatusOr<Endpoint> any_of_endpoints(const std::vector<Endpoint>& endpoints) {
  std::optional<MemberListResponse> unused;
  return endpoints.size() == 1 ? endpoints.front() : first_responding(endpoints, unused);
}

std::string member_name(const etcdserverpb::Member& member) {
  return member.name().empty() ? base::hex16(member.id()) : member.name();
}

// The URL at which the member itself responds. Members that advertise the default, localhost, all
// lead to the same server. If none responds, the command finds out why.
Server locate_member(const etcdserverpb::Member& member, uint64_t cluster_id,
                     const FlagValues& flags, const ClientFlags& client_flags) {
  const std::string name = member_name(member);
  Server out{name, {}, absl::UnavailableError("the member has not started, and has no client URL")};
  for (const std::string& url : member.clienturls()) {
    const absl::StatusOr<Endpoint> endpoint = make_endpoint(url, flags, client_flags);
    Server candidate{name, endpoint.value_or(Endpoint{url, {}}), endpoint.status()};
    const auto listed = endpoint.ok() ? list_members(endpoint->target) : endpoint.status();
    if (listed.ok()) {
      const etcdserverpb::ResponseHeader& header = listed->header();
      if (header.member_id() == member.id() && header.cluster_id() == cluster_id) return candidate;
      candidate.status = absl::FailedPreconditionError(
          "another server responds at this URL; correct the member's --advertise-client-urls");
    }
    if (!out.status.ok()) out = std::move(candidate);
  }
  return out;
}

absl::StatusOr<std::vector<Server>> find_servers(const FlagValues& flags,
                                                 const ClientFlags& client_flags, EndpointUse use) {
  KEELSON_ASSIGN_OR_RETURN(const std::vector<Endpoint> endpoints,
                           parse_endpoints(flags, client_flags, process_environment, use));
  std::vector<Server> out;
  if (is_enabled(flags, "cluster")) {
    std::optional<MemberListResponse> members;
    const absl::StatusOr<Endpoint> asked = first_responding(endpoints, members);
    if (!asked.ok()) return base::with_context("cannot list the members", asked.status());
    if (!members) {
      return absl::FailedPreconditionError(
          "cannot list the members: " + config::masked(asked->url) +
          " is a learner, and no voting member responded; add one to --endpoints, or omit "
          "--cluster");
    }
    const MemberListResponse& listed = *members;
    for (const etcdserverpb::Member& member : listed.members()) {
      out.push_back(member.id() == listed.header().member_id()
                        ? Server{member.name(), *asked, {}}
                        : locate_member(member, listed.header().cluster_id(), flags, client_flags));
    }
    if (out.empty()) return absl::FailedPreconditionError("the server lists no members");
    std::ranges::stable_sort(out, {}, &Server::name);
  } else if (use == EndpointUse::kReadAny) {
    KEELSON_ASSIGN_OR_RETURN(Endpoint endpoint, any_of_endpoints(endpoints));
    out.push_back({"", std::move(endpoint), {}});
  } else {
    for (const Endpoint& endpoint : endpoints) out.push_back({"", endpoint, {}});
  }
  return out;
}

absl::Status run_on_several(const std::vector<Server>& servers, bool json, ServerCommand command) {
  nlohmann::ordered_json results = nlohmann::ordered_json::array();
  absl::Status status;
  std::vector<std::string> errors;
  for (const Server& server : servers) {
    std::string output;
    const absl::Status result =
        server.status.ok() ? command(server.endpoint, output) : server.status;
    status.Update(result);
    const std::string url = config::masked(server.endpoint.url);
    const std::string error = config::masked(std::string(result.message()));
    const std::string title =
        base::printable(server.name + (server.name.empty() || url.empty() ? "" : " at ") + url);
    if (!error.empty()) errors.push_back(title + ": " + base::escape_controls(error));
    if (!json) {
      print_result((&server == &servers.front() ? "== " : "\n== ") + title + " ==\n" +
                   (output.empty() ? "Failed; see the error below.\n" : output));
      continue;
    }
    nlohmann::ordered_json entry = {{"endpoint", url}};
    if (!server.name.empty()) entry["name"] = server.name;
    if (!output.empty()) entry["result"] = nlohmann::ordered_json::parse(output, nullptr, false);
    if (!error.empty()) entry["error"] = error;
    results.push_back(std::move(entry));
  }
  if (json) print_result(json_line(results));
  flush_results();
  for (const std::string& error : errors) print_message("error: " + error);
  if (const std::string hint = credentials_hint(status); !hint.empty()) print_message(hint);
  return {status.code(), ""};
}

}  // namespace

absl::StatusOr<ClientFlags> read_client_flags(const FlagValues& flags, bool calls_server) {
  KEELSON_ASSIGN_OR_RETURN(ClientFlags out,
                           parse_client_flags(flags, process_environment, calls_server));
  KEELSON_RETURN_IF_ERROR(check_key_pair(flags, out.tls));
  KEELSON_RETURN_IF_ERROR(prompt_for_password(out));
  return out;
}

bool has_endpoint_flag(const FlagValues& flags) {
  return flags.is_set("endpoint") || flags.is_set("endpoints") || is_enabled(flags, "cluster");
}

absl::StatusOr<std::vector<Endpoint>> parse_endpoints(const FlagValues& flags,
                                                      const ClientFlags& client_flags,
                                                      const Environment& environment,
                                                      EndpointUse use) {
  const auto parse = [&](const std::string& source, const std::string& list) {
    return parse_endpoint_list(source, list, flags, client_flags);
  };
  if (flags.is_set("endpoints")) {
    if (flags.is_set("endpoint"))
      return usage_error("--endpoint and --endpoints cannot be combined");
    return parse("--endpoints", absl::StrJoin(flags.all("endpoints"), ","));
  }
  const std::string single = flags.text("endpoint"), variable = environment(kEndpointsVariable);
  if (single.find(',') != std::string::npos)
    return usage_error("--endpoint takes one URL; use --endpoints for a list");
  if (flags.is_set("endpoint")) return parse("--endpoint", single);
  if (variable.empty()) {
    KEELSON_RETURN_IF_ERROR(check_other_variables(environment));
    return parse("--endpoint", single);
  }
  absl::StatusOr<std::vector<Endpoint>> listed = parse(kEndpointsVariable, variable);
  if (use != EndpointUse::kChange) return listed;
  if (listed.ok() && std::ranges::all_of(*listed, is_default_server))
    return parse("--endpoint", single);
  return usage_error(
      "ETCDCTL_ENDPOINTS is set, but a command that changes something does not use it: name the "
      "server, for example with --endpoints=\"$ETCDCTL_ENDPOINTS\"");
}

absl::StatusOr<client::Target> endpoint_target(const FlagValues& flags, EndpointUse use) {
  KEELSON_ASSIGN_OR_RETURN(const ClientFlags client_flags, read_client_flags(flags, true));
  KEELSON_ASSIGN_OR_RETURN(const std::vector<Endpoint> endpoints,
                           parse_endpoints(flags, client_flags, process_environment, use));
  KEELSON_ASSIGN_OR_RETURN(Endpoint endpoint, any_of_endpoints(endpoints));
  return std::move(endpoint.target);
}

std::vector<std::string> members_not_among(const std::vector<Endpoint>& endpoints,
                                           const client::Target& server) {
  std::set<uint64_t> reached;
  for (const Endpoint& endpoint : endpoints) {
    if (const auto listed = list_members(endpoint.target); listed.ok())
      reached.insert(listed->header().member_id());
  }
  const MemberListResponse listed = list_members(server).value_or(MemberListResponse());
  std::vector<std::string> out;
  for (const etcdserverpb::Member& member : listed.members()) {
    if (!reached.contains(member.id())) out.push_back(member_name(member));
  }
  return out;
}

absl::Status run_on_servers(const FlagValues& flags, const ClientFlags& client_flags,
                            EndpointUse use, ServerCommand command) {
  KEELSON_ASSIGN_OR_RETURN(const std::vector<Server> servers,
                           find_servers(flags, client_flags, use));
  if (servers.size() > 1 || is_enabled(flags, "cluster"))
    return run_on_several(servers, wants_json(flags), command);
  std::string output;
  absl::Status status = command(servers.front().endpoint, output);
  print_result(output);
  return status;
}

}  // namespace keelson::cli
