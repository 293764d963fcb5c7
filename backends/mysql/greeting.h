// Looks at a server's greeting before Connector/C logs in.
//
// If TLS is requested but the server offers none, the connector goes on in plaintext. Its login
// caching_sha2_password then takes the request for the outcome, and sends the bare password. So the
// request must be changed between the greeting and the login.
#pragma once

#include <optional>
#include <string_view>

#include "absl/functional/any_invocable.h"

struct st_mysql;

namespace keelson::mysql {

// None if these bytes are not the start of a greeting, such as an error, or are too few.
std::optional<bool> greeting_offers_tls(std::string_view bytes);

// While it lives, mysql_real_connect() of this handle over TCP calls `without_tls` before the
// login, if the server offers no TLS. The handle must have a connect timeout. All on the calling
// thread, which may have one watcher at a time.
class GreetingWatcher {
 public:
  GreetingWatcher(st_mysql* handle, absl::AnyInvocable<void()> without_tls);
  ~GreetingWatcher();
  GreetingWatcher(const GreetingWatcher&) = delete;
  GreetingWatcher& operator=(const GreetingWatcher&) = delete;

 private:
  static int wait_for_greeting(int socket, char is_read, int timeout_ms);
  void stop_watching();

  st_mysql* const handle_;
  absl::AnyInvocable<void()> without_tls_;
};

}  // namespace keelson::mysql
