#include "shim/client/make_channel.h"

#include <grpc/grpc.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/create_channel_posix.h>
#include <grpcpp/resource_quota.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstddef>
#include <mutex>
#include <string>
#include <system_error>

#include "absl/strings/str_replace.h"
#include "absl/synchronization/mutex.h"
#include "api/base/check.h"
#include "api/base/socket_address.h"
#include "api/base/status.h"
#include "api/base/text.h"
#include "shim/client/tls_credentials.h"

namespace keelson::client {

namespace {

// gRPC's lines would break the JSON log, and calls return the same errors. Only the line before an
// abort must not be lost.
void drop_grpc_log(gpr_log_func_args* line) {
  if (std::string_view(line->message).starts_with("assertion failed"))
    base::check_failed(line->file, line->line, "gRPC", line->message);
}

// Never undone: gRPC would otherwise stop and restart its threads for every connection.
void init_grpc() {
  static std::once_flag once;
  std::call_once(once, [] {
    // Debian builds Abseil with this debugging aid, which slows down every lock in gRPC.
    absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
    gpr_log_verbosity_init();  // GRPC_VERBOSITY=info or debug keeps the log
    if (gpr_should_log(GPR_LOG_SEVERITY_INFO) == 0) gpr_set_log_function(drop_grpc_log);
    grpc_init();
  });
}

grpc::ChannelArguments common_arguments(const std::string& authority) {
  grpc::ChannelArguments arguments;
  arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, authority);
  arguments.SetUserAgentPrefix("keelson");
  arguments.SetMaxReceiveMessageSize(kMaxResponseBytes);
  // gRPC checks that limit only after it has buffered the whole message.
  arguments.SetResourceQuota(grpc::ResourceQuota().Resize(size_t{3} * kMaxResponseBytes));
  arguments.SetInt(GRPC_COMPRESSION_CHANNEL_ENABLED_ALGORITHMS_BITSET, 1 << GRPC_COMPRESS_NONE);
  arguments.SetInt(GRPC_ARG_MAX_METADATA_SIZE, 1 << 20);  // error messages travel as metadata
  return arguments;
}

grpc::ChannelArguments tcp_arguments(const Target& target) {
  grpc::ChannelArguments arguments = common_arguments(target.address());
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  // A shared subchannel would pass its reconnect backoff on to new channels.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // Despite their names, the larger of these two is the connect timeout.
  const auto timeout = std::chrono::ceil<std::chrono::milliseconds>(target.connect_timeout);
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS,
                   static_cast<int>(std::clamp<int64_t>(timeout.count(), 100, INT_MAX)));
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  // Detects a dead server within 30 s. By default etcd allows a ping every 5 s during a call.
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 15'000);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 15'000);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  if (!target.server_name.empty()) arguments.SetSslTargetNameOverride(target.server_name);  // SNI
  return arguments;
}

// Returns a gRPC target that lists the host's addresses, which gRPC tries in order. It thus never
// sees the user's text, and uses neither c-ares nor service configs from the DNS.
absl::StatusOr<std::string> resolve(const Target& target) {
  const std::optional<uint16_t> port = base::parse_number<uint16_t>(target.port);
  if (!port) return absl::InvalidArgumentError("the port is not a number up to 65535");
  const auto found = base::look_up_host(target.host);
  if (!found.ok()) return base::with_context("lookup " + target.host, found.status());
  std::string list;
  for (const base::SocketAddress& address : *found) {
    // A list has one family. gRPC uses IPv4 for a mapped address, even where IPv6 is disabled.
    list += list.empty() ? "[" : ",[";
    if (address.is_v4()) list += "::ffff:";
    list += absl::StrReplaceAll(address.host(), {{"%", "%25"}}) + "]:" + std::to_string(*port);
  }
  return "ipv6:" + list;
}

// gRPC's "unix:" targets cannot name every path: it splits them at commas.
absl::StatusOr<int> connect_unix(const std::string& path) {
  const auto failure = [](int error) {
    return absl::UnavailableError(std::generic_category().message(error));
  };
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path) return failure(ENAMETOOLONG);
  path.copy(address.sun_path, path.size());
  if (path.starts_with('@')) address.sun_path[0] = '\0';
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return failure(errno);
  if (connect(fd, reinterpret_cast<sockaddr*>(&address), size) == 0) return fd;
  const int error = errno;
  close(fd);
  return failure(error);
}

}  // namespace

absl::StatusOr<std::shared_ptr<grpc::Channel>> make_channel(const Target& target) {
  init_grpc();
  if (!target.unix_path.empty()) {
    KEELSON_CHECK(!target.tls, "Unix sockets are plaintext");
    KEELSON_ASSIGN_OR_RETURN(const int fd, connect_unix(target.unix_path));
    // Go servers reject a path as :authority. The channel closes the descriptor.
    return grpc::CreateCustomInsecureChannelFromFd("localhost", fd, common_arguments("localhost"));
  }
  KEELSON_ASSIGN_OR_RETURN(const std::string addresses, resolve(target));
  std::shared_ptr<grpc::ChannelCredentials> credentials = grpc::InsecureChannelCredentials();
  if (target.tls) {
    KEELSON_ASSIGN_OR_RETURN(credentials, tls_credentials(target));
  }
  return grpc::CreateCustomChannel(addresses, credentials, tcp_arguments(target));
}

}  // namespace keelson::client
