// Decides who may read the console's data. Every request is checked anew, because auth may be
// enabled or a role revoked while a page is open.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "api/base/done.h"
#include "api/base/http.h"
#include "api/base/log.h"
#include "api/base/waiter.h"
#include "api/model/store.h"
#include "shim/auth/authenticator.h"
#include "shim/console/messages.h"
#include "shim/console/sessions.h"
#include "shim/console/trust.h"

namespace keelson::console {

// What a response tells.
enum class Content {
  kStatus,  // the condition of the member, without keys or values
  kData,
};

// Thread-safe. The constructor's arguments outlive it.
class Access {
 public:
  Access(model::Store& store, auth::Authenticator& authenticator, const base::Clock& clock,
         base::Logger& logger)
      : store_(store), authenticator_(authenticator), logger_(logger), sessions_(clock) {}

  // Yields the user, who is "" while auth is disabled, or why the request is refused. With auth, a
  // session, one of etcd's tokens or a client certificate must name a user with the root role.
  // A login that no quorum has confirmed gets only the status.
  // Does not block; `done` may run later on the `auth` thread.
  void check(const base::HttpRequest& request, Trust trust, Content content,
             base::Done<absl::StatusOr<std::string>> done);

  // Takes {"user", "password"} and returns {"token"}. Blocks.
  JsonOrError log_in(const base::HttpRequest& request, const base::Waiter& waiter);
  void log_out(const base::HttpRequest& request);

 private:
  absl::StatusOr<std::string> check_session(std::string_view token, Content content);

  model::Store& store_;
  auth::Authenticator& authenticator_;
  base::Logger& logger_;
  Sessions sessions_;
};

}  // namespace keelson::console
