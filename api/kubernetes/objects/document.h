// Reads the fields of a stored object by their names in JSON, whether kube-apiserver has encoded it
// as Protobuf, JSON or CBOR, and compressed it or not. Pure, and safe for arbitrary input.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"

namespace keelson::kubernetes {

struct KubeField;
struct KubeMessage;
struct WireField;

// A value inside a Document, which must outlive it. A field that is absent, or has another type
// than the caller expects, reads as empty or zero.
class Field {
 public:
  Field() = default;

  Field operator[](std::string_view name) const;
  // The elements of the list `name`. A map has at least one if it is not empty.
  std::vector<Field> list(std::string_view name) const;
  // The value of `key` in the map of strings `name`.
  std::string text_in(std::string_view name, std::string_view key) const;

  bool present() const { return present_; }
  std::string text() const;
  int64_t integer() const;
  bool boolean() const;
  std::optional<absl::Time> time() const;

  // A hash of all fields but those named. It is comparable within one process and one encoding.
  uint64_t digest(std::initializer_list<std::string_view> except = {}) const;

 private:
  friend class Document;

  static Field of_json(const nlohmann::json& json);
  static Field of_protobuf(const KubeField& field, const WireField& stored);
  void for_each_protobuf_value(std::string_view name,
                               absl::FunctionRef<void(const Field&)> visit) const;

  bool present_ = false;
  const nlohmann::json* json_ = nullptr;  // null in Protobuf
  const KubeMessage* message_ = nullptr;  // the type of `bytes_`, if they are a message
  std::string_view bytes_;
  uint64_t number_ = 0;
};

class Document {
 public:
  // `stored` must outlive the document. It is plaintext as far as kube-apiserver is concerned.
  explicit Document(std::string_view stored);
  ~Document();
  Document(const Document&) = delete;
  Document& operator=(const Document&) = delete;

  // False if the value is no Kubernetes object. The kind is then "", and the root absent.
  bool is_object() const { return root_.present(); }
  const std::string& api_version() const { return api_version_; }
  const std::string& kind() const { return kind_; }
  const Field& root() const { return root_; }

 private:
  std::string decompressed_;
  std::unique_ptr<nlohmann::json> json_;
  std::string api_version_, kind_;
  Field root_;
};

// A map in JSON or CBOR, which is not compressed. Null for any other value.
std::unique_ptr<nlohmann::json> parse_json_or_cbor(std::string_view value);

}  // namespace keelson::kubernetes
