// The seam to a KMS plugin: gRPC calls over its socket, as the process knows how to make them.
#pragma once

#include <cstdint>
#include <string>

#include "backends/crypt/config/configuration.h"

namespace keelson::crypt {

// How a call ended.
struct KmsEnd {
  enum class Kind : uint8_t {
    kDone,
    kRefused,  // the plugin answered with a status
    kLost,     // nobody listens, or no answer came in time
  };
  Kind kind = Kind::kDone;
  int code = 0;      // gRPC's, of a refusal
  std::string text;  // names the socket
};

// Thread-safe.
class KmsLine {
 public:
  virtual ~KmsLine() = default;
  // Calls `method` of v2.KeyManagementService and blocks until the call has ended, for no longer
  // than Provider::timeout. `request` and `answer` may hold keys: the caller wipes them, and no
  // copy stays behind here.
  virtual KmsEnd call(const Provider& plugin, const std::string& method, const std::string& request,
                      std::string& answer) = 0;
  // Ends a call under way, and lets all later ones fail.
  virtual void shut() = 0;
};

}  // namespace keelson::crypt
