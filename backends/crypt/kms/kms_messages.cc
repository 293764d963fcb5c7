#include "backends/crypt/kms/kms_messages.h"

#include <algorithm>

#include "api/base/utf8.h"
#include "api/base/wire.h"

namespace keelson::crypt {
namespace {

namespace wire = base::wire;

constexpr size_t kMostKeyId = 1024, kMostCiphertext = 1024, kMostAnnotations = size_t{32} << 10;

std::string check_key_id(std::string_view key_id) {
  if (key_id.empty()) return "key_id is empty";
  if (key_id.size() > kMostKeyId) {
    return "key_id has " + std::to_string(key_id.size()) + " bytes, of which " +
           std::to_string(kMostKeyId) + " are allowed";
  }
  return base::is_utf8(key_id) ? "" : "key_id is no UTF-8";
}

bool is_label(std::string_view text) {
  const auto plain = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); };
  return !text.empty() && text.size() <= 63 && plain(text.front()) && plain(text.back()) &&
         std::all_of(text.begin(), text.end(), [&](char c) { return plain(c) || c == '-'; });
}

// As Kubernetes checks the names of annotations: at least two labels, one dot at the end allowed.
bool is_domain(std::string_view text) {
  if (text.ends_with('.')) text.remove_suffix(1);
  if (text.size() > 253) return false;
  int labels = 0;
  for (;; ++labels) {
    const size_t dot = text.find('.');
    if (!is_label(text.substr(0, dot))) return false;
    if (dot == std::string_view::npos) return labels > 0;
    text.remove_prefix(dot + 1);
  }
}

std::string check_sealed(const KmsSealed& sealed) {
  if (sealed.ciphertext.empty()) return "ciphertext is empty";
  if (sealed.ciphertext.size() > kMostCiphertext) {
    return "ciphertext has " + std::to_string(sealed.ciphertext.size()) + " bytes, of which " +
           std::to_string(kMostCiphertext) + " are allowed";
  }
  if (std::string wrong = check_key_id(sealed.key_id); !wrong.empty()) return wrong;
  size_t sum = 0;
  for (const auto& [key, value] : sealed.annotations) {
    if (!is_domain(key)) return "an annotation has a key that is no domain name";
    sum += key.size() + value.size();
  }
  return sum > kMostAnnotations ? "annotations have more than 32 KiB" : "";
}

// An entry of a map<string, bytes>.
bool read_annotation(std::string_view entry, KmsSealed& out) {
  wire::Reader reader(entry);
  std::string_view key, value;
  while (reader.next()) {
    if (reader.field() == 1) key = reader.bytes();
    if (reader.field() == 2) value = reader.bytes();
  }
  out.annotations[std::string(key)] = value;
  return reader.ok();
}

void write_annotations(const KmsSealed& sealed, uint32_t field, std::string& out) {
  for (const auto& [key, value] : sealed.annotations) {
    std::string entry;
    wire::append_bytes(entry, 1, key);
    wire::append_bytes(entry, 2, value);
    wire::append_message(out, field, entry);
  }
}

}  // namespace

std::string read_status(std::string_view answer, std::string& key_id) {
  wire::Reader reader(answer);
  std::string_view version, healthz, key;
  while (reader.next()) {
    if (reader.field() == 1) version = reader.bytes();
    if (reader.field() == 2) healthz = reader.bytes();
    if (reader.field() == 3) key = reader.bytes();
  }
  if (!reader.ok()) return "it is no protobuf message";
  if (version != "v2" && version != "v2beta1")
    return "version is \"" + std::string(version.substr(0, 64)) + "\", not v2";
  if (healthz != "ok") return "healthz is \"" + std::string(healthz.substr(0, 512)) + "\", not ok";
  key_id = key;
  return check_key_id(key);
}

std::string read_sealed(std::string_view answer, KmsSealed& out) {
  out = {};
  wire::Reader reader(answer);
  bool whole = true;
  while (reader.next()) {
    if (reader.field() == 1) out.ciphertext = reader.bytes();
    if (reader.field() == 2) out.key_id = reader.bytes();
    if (reader.field() == 3) whole = read_annotation(reader.bytes(), out) && whole;
  }
  return whole && reader.ok() ? check_sealed(out) : "it is no protobuf message";
}

bool read_plain(std::string_view answer, std::string& out) {
  wire::Reader reader(answer);
  while (reader.next()) {
    if (reader.field() == 1) out = reader.bytes();
  }
  return reader.ok();
}

void write_encrypt(std::string_view plain, std::string_view uid, std::string& out) {
  out.clear();
  out.reserve(wire::bytes_field_size(1, plain.size()) + wire::bytes_field_size(2, uid.size()));
  wire::append_bytes(out, 1, plain);
  wire::append_bytes(out, 2, uid);
}

std::string write_decrypt(const KmsSealed& sealed, std::string_view uid) {
  std::string out;
  wire::append_bytes(out, 1, sealed.ciphertext);
  wire::append_bytes(out, 2, uid);
  wire::append_bytes(out, 3, sealed.key_id);
  write_annotations(sealed, 4, out);
  return out;
}

std::string write_sealed(const KmsSealed& sealed) {
  std::string out;
  wire::append_bytes(out, 1, sealed.ciphertext);
  wire::append_bytes(out, 2, sealed.key_id);
  write_annotations(sealed, 3, out);
  return out;
}

}  // namespace keelson::crypt
