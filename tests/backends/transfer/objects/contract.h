// The tests that every object store must pass, and helpers for the tests of one kind of store.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "backends/transfer/objects/open.h"
#include "tests/support/status.h"

namespace keelson::objects {

// Matches a Status or StatusOr by its code and a part of its message.
MATCHER_P2(Fails, code, text, "") {
  *result_listener << status_of(arg);
  return status_of(arg).code() == code && error_message(arg).find(text) != std::string::npos;
}

using Variables = std::map<std::string, std::string>;
Environment environment_of(Variables variables);

// With the real clock and file system. The URL must be valid.
std::unique_ptr<ObjectStore> open_real_store(const std::string& url, Environment environment);

absl::StatusOr<std::string> read_all(ObjectStore& store, const std::string& path);

// Bytes in which a misplaced range shows.
std::string patterned_bytes(size_t size);

// Opens a store that is empty at first. Within one test, every call gives the same place.
using StoreFactory = std::function<std::unique_ptr<ObjectStore>()>;

class Contract : public testing::TestWithParam<StoreFactory> {
 protected:
  const std::unique_ptr<ObjectStore> store_ = GetParam()();
};

}  // namespace keelson::objects
