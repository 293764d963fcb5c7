// How long a delay lasts. Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"
#include "api/base/clock.h"
#include "api/base/random.h"

namespace keelson::lab {

// Bounds the parameters, and what an unbounded distribution draws.
inline constexpr base::Duration kMaxDelay = std::chrono::hours(24);

class Distribution {
 public:
  // Reads `10ms`, `uniform(MIN, MAX)`, `exponential(MEAN)` or `lognormal(MEDIAN, P99)`.
  // InvalidArgument says what was expected.
  static absl::StatusOr<Distribution> parse(std::string_view text);

  base::Duration draw(base::Random& random) const;

 private:
  enum class Kind : uint8_t { kConstant, kUniform, kExponential, kLogNormal };

  Kind kind_ = Kind::kConstant;
  base::Duration first_{0}, second_{0};  // the parameters, in the order above
};

}  // namespace keelson::lab
