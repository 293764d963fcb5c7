// GoogleTest checks for absl::Status and absl::StatusOr.
#pragma once

#include <gtest/gtest.h>

#include <string>

#include "api/base/status.h"

#define EXPECT_OK(result) EXPECT_EQ(::keelson::status_of(result), ::absl::OkStatus())
#define ASSERT_OK(result) ASSERT_EQ(::keelson::status_of(result), ::absl::OkStatus())

namespace keelson {

inline absl::Status status_of(const absl::Status& status) {
  return status;
}

template <typename T>
absl::Status status_of(const absl::StatusOr<T>& result) {
  return result.status();
}

// The error message of a Status or StatusOr; "" if it is OK.
template <typename Result>
std::string error_message(const Result& result) {
  return base::error_text(status_of(result));
}

}  // namespace keelson
