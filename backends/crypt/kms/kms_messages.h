// The messages of Kubernetes' KMS plugins, version 2 (k8s.io/kms, apis/v2), with the rules that
// kube-apiserver holds their answers to. Pure. Any bytes are safe to read.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace keelson::crypt {

// What a plugin has encrypted: all that it needs to decrypt it.
struct KmsSealed {
  std::string ciphertext, key_id;
  std::map<std::string, std::string> annotations;
};

// Answers. "" or which rule is broken.
std::string read_status(std::string_view answer, std::string& key_id);
std::string read_sealed(std::string_view answer, KmsSealed& out);
// False: it is no such message. `out` holds a secret afterwards.
bool read_plain(std::string_view answer, std::string& out);

// Requests. `uid` names the request in the plugin's log.
void write_encrypt(std::string_view plain, std::string_view uid, std::string& out);
std::string write_decrypt(const KmsSealed& sealed, std::string_view uid);

// As it is stored, which read_sealed() reads: the answer to Encrypt.
std::string write_sealed(const KmsSealed& sealed);

}  // namespace keelson::crypt
