// Encryption configurations in short form. Each provider is one character:
//
//   a to z   an aesgcm key of that name        A   the name `a` with another secret
//   X, Y     the plugin `vault` at /x, at /y   Z   the plugin `other` at /y
//   -        identity
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "absl/strings/escaping.h"
#include "api/base/file.h"

namespace keelson::tests {

inline std::string encryption_entry(const std::string& providers, const std::string& resource) {
  std::string out = "- resources: [" + resource + "]\n  providers:\n";
  for (const char each : providers) {
    if (each == '-') {
      out += "  - identity: {}\n";
    } else if (each >= 'X' && each <= 'Z') {
      out += std::string("  - kms: {apiVersion: v2, name: ") + (each == 'Z' ? "other" : "vault") +
             ", endpoint: 'unix:///" + (each == 'X' ? "x" : "y") + "'}\n";
    } else {
      out += std::string("  - aesgcm: {keys: [{name: '") + (each == 'A' ? 'a' : each) +
             "', secret: " + absl::Base64Escape(std::string(32, each)) + "}]}\n";
    }
  }
  return out;
}

inline std::string encryption_file(const std::string& providers,
                                   const std::string& resource = "secrets") {
  return "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n" +
         encryption_entry(providers, resource);
}

inline void write_file(base::FileSystem& files, const std::string& path, const std::string& text) {
  const std::unique_ptr<base::File> file = files.open(path, base::OpenMode::kCreate, 0600).value();
  ASSERT_TRUE(file->write_at(0, text).ok());
}

}  // namespace keelson::tests
