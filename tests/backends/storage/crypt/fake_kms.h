// In-process KMS plugins with injectable faults.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "api/base/status.h"
#include "api/proto/kms.pb.h"
#include "backends/storage/crypt/kms/kms_connection.h"

namespace keelson::crypt {

// Not thread-safe. It "encrypts" by XOR with a byte that depends on the key ID.
class FakeKms final : public KmsConnection {
 public:
  absl::Status status(const Provider&, v2::StatusResponse& response) override {
    KEELSON_RETURN_IF_ERROR(begin_call("Status"));
    response.set_version(version);
    response.set_healthz(healthz);
    response.set_key_id(key_id);
    return absl::OkStatus();
  }

  absl::Status encrypt(const Provider&, const v2::EncryptRequest& request,
                       v2::EncryptResponse& response) override {
    KEELSON_RETURN_IF_ERROR(begin_call("Encrypt"));
    std::string plaintext = request.plaintext();
    if (garbles) plaintext.back() = static_cast<char>(plaintext.back() ^ 1);
    if (!response.ParseFromString(extra_fields)) return absl::InternalError("bad extra_fields");
    response.set_key_id(encrypts_with.empty() ? key_id : encrypts_with);
    response.set_ciphertext(transform(plaintext, response.key_id()));
    response.mutable_annotations()->insert(annotations.begin(), annotations.end());
    return absl::OkStatus();
  }

  absl::Status decrypt(const Provider&, const v2::DecryptRequest& request,
                       v2::DecryptResponse& response) override {
    KEELSON_RETURN_IF_ERROR(begin_call("Decrypt"));
    std::map<std::string, std::string> received;
    for (const auto& [name, value] : request.annotations()) received[name] = value;
    if (lost.contains(request.key_id()) || received != annotations)
      return absl::InvalidArgumentError("no such key");
    response.set_plaintext(transform(request.ciphertext(), request.key_id()));
    return absl::OkStatus();
  }

  void shutdown() override {}  // the test's next server uses the same object

  bool unreachable = false;
  bool garbles = false;  // Encrypt returns something that Decrypt cannot undo
  char salt = 0;         // distinguishes plugins that use the same key IDs
  std::string failing;   // the method that returns `failure`
  absl::Status failure = absl::InternalError("injected failure");
  std::string version = "v2", healthz = "ok", key_id = "key-1";
  std::string encrypts_with;  // "": key_id
  std::string extra_fields;   // serialised; added to the response of Encrypt
  std::map<std::string, std::string> annotations = {{"a.example.com", "note"}};
  std::map<std::string, int> lost;  // keys that no longer decrypt
  std::map<std::string, int> calls;
  std::function<void()> before_call;

 private:
  absl::Status begin_call(const std::string& method) {
    ++calls[method];
    if (before_call) before_call();
    if (unreachable) return absl::UnavailableError("/run/fake.sock: connection refused");
    return method == failing ? failure : absl::OkStatus();
  }

  std::string transform(std::string text, std::string_view key) const {
    for (char& c : text) c = static_cast<char>(c ^ key.back() ^ salt);
    return text;
  }
};

// A separate plugin, with its own keys, at every endpoint. Not thread-safe.
class FakeKmsEndpoints final : public KmsConnection {
 public:
  FakeKms& at(const std::string& socket) {
    const auto [plugin, added] = plugins_.try_emplace(socket);
    if (added) plugin->second.salt = socket.back();
    return plugin->second;
  }
  absl::Status status(const Provider& plugin, v2::StatusResponse& response) override {
    return at(plugin.socket).status(plugin, response);
  }
  absl::Status encrypt(const Provider& plugin, const v2::EncryptRequest& request,
                       v2::EncryptResponse& response) override {
    return at(plugin.socket).encrypt(plugin, request, response);
  }
  absl::Status decrypt(const Provider& plugin, const v2::DecryptRequest& request,
                       v2::DecryptResponse& response) override {
    return at(plugin.socket).decrypt(plugin, request, response);
  }
  void shutdown() override {}

 private:
  std::map<std::string, FakeKms> plugins_;
};

}  // namespace keelson::crypt
