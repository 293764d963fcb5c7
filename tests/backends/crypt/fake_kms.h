// A KMS plugin in the process, which does what it is told to.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "api/base/bytes.h"
#include "api/base/grpc_code.h"
#include "api/base/wire.h"
#include "backends/crypt/kms/kms_connection.h"
#include "backends/crypt/kms/kms_messages.h"

namespace keelson::crypt {

// One thread. It "encrypts" with the exclusive or of a byte that its key decides.
class FakeKms final : public KmsLine {
 public:
  KmsEnd call(const Provider&, const std::string& method, const std::string& request,
              std::string& answer) override {
    ++calls[method];
    if (before_call) before_call();
    if (away) return {KmsEnd::Kind::kLost, 0, "/run/fake.sock: nobody listens"};
    if (method == failing) return {KmsEnd::Kind::kRefused, base::grpc::kInternal, "no luck"};
    if (method == "Status") answer = status();
    if (method == "Encrypt") answer = encrypt(request);
    return method == "Decrypt" ? decrypt(request, answer) : KmsEnd();
  }
  void shut() override {}  // the next server calls it again

  bool away = false;
  bool garbles = false;  // Encrypt returns something that Decrypt cannot undo
  char salt = 0;         // tells apart plugins that use the same key IDs
  std::string failing;   // the method that is answered with an error
  std::string version = "v2", healthz = "ok", key_id = "key-1";
  std::string encrypts_with;  // "": key_id
  std::map<std::string, std::string> annotations = {{"a.example.com", "note"}};
  std::map<std::string, int> lost;  // keys that decrypt no more
  std::map<std::string, int> calls;
  std::function<void()> before_call;

 private:
  std::string status() const {
    std::string out;
    base::wire::append_bytes(out, 1, version);
    base::wire::append_bytes(out, 2, healthz);
    base::wire::append_bytes(out, 3, key_id);
    return out;
  }

  std::string crypted(std::string_view text, std::string_view key) const {
    std::string out(text);
    for (char& c : out) c = static_cast<char>(c ^ key.back() ^ salt);
    return out;
  }

  std::string encrypt(const std::string& request) const {
    std::string plain;
    read_plain(request, plain);  // also field 1
    if (garbles) plain.back() = static_cast<char>(plain.back() ^ 1);
    const std::string& with = encrypts_with.empty() ? key_id : encrypts_with;
    return write_sealed({crypted(plain, with), with, annotations});
  }

  KmsEnd decrypt(const std::string& request, std::string& answer) const {
    base::wire::Reader reader(request);
    std::string ciphertext, with;
    bool annotated = false;
    while (reader.next()) {
      if (reader.field() == 1) ciphertext = reader.bytes();
      if (reader.field() == 3) with = reader.bytes();
      if (reader.field() == 4) annotated = true;
    }
    if (lost.contains(with) || annotated == annotations.empty())
      return {KmsEnd::Kind::kRefused, base::grpc::kInvalidArgument, "no such key"};
    base::wire::append_bytes(answer, 1, crypted(ciphertext, with));
    return {};
  }
};

// A plugin with keys of its own at every endpoint. One thread.
class FakeKmsEndpoints final : public KmsLine {
 public:
  FakeKms& at(const std::string& socket) {
    const auto [plugin, added] = plugins_.try_emplace(socket);
    if (added) plugin->second.salt = socket.back();
    return plugin->second;
  }
  KmsEnd call(const Provider& plugin, const std::string& method, const std::string& request,
              std::string& answer) override {
    return at(plugin.socket).call(plugin, method, request, answer);
  }
  void shut() override {}

 private:
  std::map<std::string, FakeKms> plugins_;
};

}  // namespace keelson::crypt
