// The calls to one KMS plugin, their answers held to the rules.
#pragma once

#include <string>

#include "backends/crypt/keys/secret.h"
#include "backends/crypt/kms/kms_connection.h"
#include "backends/crypt/kms/kms_messages.h"

namespace keelson::crypt {

// Why a call gave nothing.
struct KmsFault {
  // A sentence that begins with the plugin's name; "": it gave what was asked.
  std::string text;
  // Nobody listens, nothing came in time, or the plugin says that this will pass: it may be on its
  // way up. Else it has answered, and asking again would change nothing.
  bool away = false;
  bool unhealthy = false;  // Status failed, or says that the plugin is not healthy
  bool ok() const { return text.empty(); }
};

// Thread-safe. Each call blocks for up to the provider's timeout.
class KmsClient {
 public:
  // `line` outlives it.
  KmsClient(Provider plugin, KmsLine& line) : plugin_(std::move(plugin)), line_(&line) {}

  const Provider& plugin() const { return plugin_; }

  // Which key the plugin encrypts with now.
  KmsFault status(std::string& key_id) const;
  KmsFault encrypt(std::string_view plain, KmsSealed& out) const;
  KmsFault decrypt(const KmsSealed& sealed, Wiped& plain) const;

 private:
  KmsFault call(const char* method, const std::string& request, std::string& answer) const;
  KmsFault wrong(const char* method, const std::string& why) const;

  Provider plugin_;
  KmsLine* line_;
};

}  // namespace keelson::crypt
