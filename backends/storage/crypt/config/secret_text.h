// Hides the secrets of a configuration file from the YAML parser, which leaves copies of its input
// in freed memory and thus in core files.
//
// Only a parser can tell where a secret is (block scalars, anchors, escapes), so every word that
// could be part of one is masked: replaced by a token that has the same syntactic role.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "backends/storage/crypt/keys/secret.h"

namespace keelson::crypt {

// Immutable after construction.
class SecretText {
 public:
  // `text` is YAML or JSON, in UTF-8 or, with a byte order mark, UTF-16. It must outlive this
  // object, and the caller wipes it.
  explicit SecretText(std::string_view text);

  // The input for the parser: UTF-8, with the line numbers of `text`.
  const std::string& masked() const { return masked_; }
  // Sets `out` to a parsed scalar with its words restored. `out` is the only copy made.
  void unmask(std::string_view scalar, std::string& out) const;

 private:
  std::string_view next_chunk(std::string_view& scalar) const;

  Wiped transcoded_;
  std::string masked_;
  std::vector<std::string_view> words_;  // views into the text, indexed by token number
};

}  // namespace keelson::crypt
