#include "backends/mysql/greeting.h"

#include <mysql.h>

#include <cerrno>
#include <chrono>
#include <string>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "backends/sql/driver/sockets.h"

namespace keelson::mysql {

namespace {

// The connector's callback has no argument for it.
thread_local GreetingWatcher* current_watcher = nullptr;

constexpr size_t kPacketHeaderBytes = 4;

// A proxy may pass it on in several segments. Less than a packet if the connection has ended.
std::optional<std::string> peek_first_packet(int socket, base::Duration timeout) {
  std::optional<std::string> start = sql::peek_socket(socket, kPacketHeaderBytes, timeout);
  if (!start || start->size() < kPacketHeaderBytes) return start;
  const auto packet_bytes = static_cast<int>(kPacketHeaderBytes + base::load_le16(start->data()));
  return sql::peek_socket(socket, packet_bytes, timeout);
}

}  // namespace

// The packet is the protocol's HandshakeV10.
std::optional<bool> greeting_offers_tls(std::string_view bytes) {
  constexpr char kProtocolVersion = 10;
  constexpr size_t kConnectionIdAndNonceBytes = 4 + 9;
  if (bytes.size() <= kPacketHeaderBytes || bytes[kPacketHeaderBytes] != kProtocolVersion)
    return std::nullopt;
  const size_t end_of_server_version = bytes.find('\0', kPacketHeaderBytes);
  if (end_of_server_version == std::string_view::npos) return std::nullopt;
  const size_t flags_at = end_of_server_version + 1 + kConnectionIdAndNonceBytes;
  if (bytes.size() < flags_at + 2) return std::nullopt;
  return (base::load_le16(&bytes[flags_at]) & CLIENT_SSL) != 0;
}

GreetingWatcher::GreetingWatcher(MYSQL* handle, absl::AnyInvocable<void()> without_tls)
    : handle_(handle), without_tls_(std::move(without_tls)) {
  KEELSON_CHECK(current_watcher == nullptr, "a thread makes one connection at a time");
  current_watcher = this;
  mysql_optionsv(handle_, MARIADB_OPT_IO_WAIT, &wait_for_greeting);
}

GreetingWatcher::~GreetingWatcher() {
  stop_watching();
  current_watcher = nullptr;
}

void GreetingWatcher::stop_watching() {
  mysql_optionsv(handle_, MARIADB_OPT_IO_WAIT, nullptr);
}

// The connector calls this to wait until TCP has connected. The server speaks first, so waiting for
// its greeting does that too. Returns 0 after the timeout.
int GreetingWatcher::wait_for_greeting(int socket, char, int timeout_ms) {
  const std::optional<std::string> bytes =
      peek_first_packet(socket, std::chrono::milliseconds(timeout_ms));
  if (!bytes) {
    errno = ETIMEDOUT;
    return 0;
  }
  if (bytes->empty()) return 1;  // it has failed, and the connector tries the next address
  current_watcher->stop_watching();
  const std::optional<bool> offers_tls = greeting_offers_tls(*bytes);
  if (offers_tls.has_value() && !*offers_tls) current_watcher->without_tls_();
  return 1;
}

}  // namespace keelson::mysql
