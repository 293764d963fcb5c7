#include "shim/lab/distribution.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "api/base/duration_text.h"

namespace keelson::lab {
namespace {

constexpr double kNormalP99 = 2.326348;  // the 99th percentile, in standard deviations

// Uniform in (0, 1], so that it has a logarithm.
double draw_fraction(base::Random& random) {
  return static_cast<double>((random.next() >> 11) + 1) * 0x1p-53;
}

// The Box-Muller transform.
double draw_standard_normal(base::Random& random) {
  const double radius = std::sqrt(-2 * std::log(draw_fraction(random)));
  return radius * std::cos(2 * std::numbers::pi * draw_fraction(random));
}

}  // namespace

absl::StatusOr<Distribution> Distribution::parse(std::string_view text) {
  struct Form {
    std::string_view name;
    Kind kind;
    size_t parameters;
  };
  static constexpr Form kForms[] = {{"", Kind::kConstant, 1},
                                    {"uniform", Kind::kUniform, 2},
                                    {"exponential", Kind::kExponential, 1},
                                    {"lognormal", Kind::kLogNormal, 2}};
  const absl::Status malformed = absl::InvalidArgumentError(
      "expected a time with its unit such as 10ms, uniform(MIN, MAX), exponential(MEAN) or "
      "lognormal(MEDIAN, P99)");

  std::string_view name;
  if (const size_t open = text.find('('); open != text.npos && text.ends_with(')')) {
    name = text.substr(0, open);
    text = text.substr(open + 1, text.size() - open - 2);
  }
  std::vector<base::Duration> parameters;
  const std::vector<std::string> parts = absl::StrSplit(std::string(text), ',');
  for (std::string part : parts) {
    absl::StripAsciiWhitespace(&part);
    const std::optional<base::Duration> parameter = base::parse_duration(part);
    if (!parameter) return malformed;
    if (*parameter < base::Duration(0) || *parameter > kMaxDelay)
      return absl::InvalidArgumentError("expected times from 0 to 24h");
    parameters.push_back(*parameter);
  }
  const Form* form = std::ranges::find(kForms, name, &Form::name);
  if (form == std::end(kForms) || form->parameters != parameters.size()) return malformed;

  Distribution out;
  out.kind_ = form->kind;
  out.first_ = parameters.front();
  out.second_ = parameters.back();
  if (out.first_ > out.second_)
    return absl::InvalidArgumentError("expected the shorter time first");
  if (out.first_ == base::Duration(0) && out.kind_ != Kind::kUniform)
    return absl::InvalidArgumentError("expected a time above 0");
  return out;
}

base::Duration Distribution::draw(base::Random& random) const {
  const auto first = static_cast<double>(first_.count());
  const auto second = static_cast<double>(second_.count());
  double nanoseconds = first;
  switch (kind_) {
    case Kind::kConstant:
      break;
    case Kind::kUniform:
      nanoseconds = first + (second - first) * draw_fraction(random);
      break;
    case Kind::kExponential:
      nanoseconds = -first * std::log(draw_fraction(random));
      break;
    case Kind::kLogNormal:
      nanoseconds = first * std::pow(second / first, draw_standard_normal(random) / kNormalP99);
      break;
  }
  return base::Duration(
      std::llround(std::min(nanoseconds, static_cast<double>(kMaxDelay.count()))));
}

}  // namespace keelson::lab
