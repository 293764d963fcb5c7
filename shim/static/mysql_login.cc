// caching_sha2_password, the default login of MySQL 8. MariaDB's connector has it only as a plugin.
#include <mysql.h>
#include <mysql/plugin_auth.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/sha.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace {

constexpr std::string_view kMethod = "caching_sha2_password";
constexpr size_t kNonceBytes = 20;
constexpr std::string_view kSendPublicKey = "\2", kAccepted = "\3", kSendPassword = "\4";

// As in the connector's client_plugin.h, which needs a header that Debian does not install.
constexpr int kLoginPluginType = 2;
struct LoginPlugin {
  st_mysql_client_plugin header;
  int (*log_in)(MYSQL_PLUGIN_VIO*, MYSQL*);
  void* hash_password;  // since version 3.4, and optional
};

const unsigned char* bytes_of(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

std::string sha256(std::string_view text) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(bytes_of(text), text.size(), reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

// The mask is repeated if it is the shorter one.
std::string masked(std::string text, std::string_view mask) {
  for (size_t i = 0; i < text.size(); ++i)
    text[i] = static_cast<char>(text[i] ^ mask[i % mask.size()]);
  return text;
}

// Fails for a malformed key, and for a text that is too long for it.
std::optional<std::string> rsa_encrypted(std::string_view text, std::string_view pem) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> in(
      BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), BIO_free);
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      PEM_read_bio_PUBKEY(in.get(), nullptr, nullptr, nullptr), EVP_PKEY_free);
  const std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)> context(
      key ? EVP_PKEY_CTX_new(key.get(), nullptr) : nullptr, EVP_PKEY_CTX_free);
  size_t size = context ? static_cast<size_t>(EVP_PKEY_get_size(key.get())) : 0;
  std::string out(size, '\0');
  if (context && EVP_PKEY_encrypt_init(context.get()) == 1 &&
      EVP_PKEY_CTX_set_rsa_padding(context.get(), RSA_PKCS1_OAEP_PADDING) == 1 &&
      EVP_PKEY_encrypt(context.get(), reinterpret_cast<unsigned char*>(out.data()), &size,
                       bytes_of(text), text.size()) == 1)
    return out.substr(0, size);
  ERR_clear_error();
  return std::nullopt;
}

// Empty after an error or a switch of the method, which the connector then handles.
std::string receive(MYSQL_PLUGIN_VIO* server) {
  unsigned char* packet = nullptr;
  const int size = server->read_packet(server, &packet);
  return size > 0 ? std::string(packet, packet + size) : "";
}

int send(MYSQL_PLUGIN_VIO* server, std::string_view packet) {
  const int size = static_cast<int>(packet.size());
  return server->write_packet(server, bytes_of(packet), size) == 0 ? CR_OK : CR_ERROR;
}

int log_in(MYSQL_PLUGIN_VIO* server, MYSQL* connection) {
  const std::string nonce = receive(server).substr(0, kNonceBytes);
  if (nonce.size() != kNonceBytes) return CR_ERROR;
  const std::string password = connection->passwd != nullptr ? connection->passwd : "";
  if (password.empty()) return send(server, "");

  const std::string hash = sha256(password);
  if (send(server, masked(hash, sha256(sha256(hash) + nonce))) != CR_OK) return CR_ERROR;
  const std::string response = receive(server);
  if (response != kSendPassword) return response == kAccepted ? CR_OK : CR_ERROR;

  // The server has not cached the user since its start, or the password is wrong.
  const std::string terminated = password + '\0';
  if (mysql_get_ssl_cipher(connection) != nullptr || connection->unix_socket != nullptr)
    return send(server, terminated);
  if (send(server, kSendPublicKey) != CR_OK) return CR_ERROR;
  const std::optional<std::string> secret =
      rsa_encrypted(masked(terminated, nonce), receive(server));
  return secret ? send(server, *secret) : CR_ERROR;
}

}  // namespace

extern "C" {

void* __real_mysql_client_find_plugin(MYSQL* connection, const char* name, int type);

void* __wrap_mysql_client_find_plugin(MYSQL* connection, const char* name, int type) {
  if (type != kLoginPluginType || name != kMethod)
    return __real_mysql_client_find_plugin(connection, name, type);
  static auto plugin = [] {
    LoginPlugin made{{}, log_in, nullptr};
    made.header.type = kLoginPluginType;
    made.header.name = kMethod.data();
    return made;
  }();
  return &plugin;
}
}
