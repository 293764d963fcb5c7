// A policy as an ordered table of cases. Pure.
//
// A row has a name, the conditions that must all hold, and an outcome. Its reason is the comment
// above it. The first row that applies decides, so a row may assume that no earlier one applies.
// Conditions are evaluated from left to right until one fails, so a condition may assume those to
// its left.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>

#include "api/base/check.h"

namespace keelson::base {

// A function of the facts, or one of their fields, as in `&Facts::is_leader`.
template <typename Facts>
class Condition {
 public:
  using Function = bool (*)(const Facts&);
  using Field = bool Facts::*;

  // Always holds.
  constexpr Condition() = default;
  constexpr Condition(Function function) : function_(function) {}
  constexpr Condition(Field field, bool expected = true) : field_(field), expected_(expected) {}

  bool holds(const Facts& facts) const {
    if (function_ != nullptr) return function_(facts);
    return field_ == nullptr || facts.*field_ == expected_;
  }

 private:
  Function function_ = nullptr;
  Field field_ = nullptr;
  bool expected_ = true;
};

// The condition that a field is false.
template <typename Facts>
constexpr Condition<Facts> unless(bool Facts::*field) {
  return {field, false};
}

template <typename Facts, typename Outcome>
struct Case {
  static constexpr size_t kMaxConditions = 4;

  std::string_view name;
  std::array<Condition<Facts>, kMaxConditions> conditions;
  Outcome outcome;

  bool applies(const Facts& facts) const {
    return std::ranges::all_of(conditions,
                               [&](const Condition<Facts>& each) { return each.holds(facts); });
  }
};

// The condition of a table's last row.
template <typename Facts>
bool otherwise(const Facts&) {
  return true;
}

// The first row that applies, or null.
template <typename Facts, typename Outcome, size_t kRows>
const Case<Facts, Outcome>* find_case(const Case<Facts, Outcome> (&table)[kRows],
                                      const Facts& facts) {
  for (const Case<Facts, Outcome>& row : table) {
    if (row.applies(facts)) return &row;
  }
  return nullptr;
}

// The first row that applies. REQUIRES: one does, as in a table that ends with `otherwise`.
template <typename Facts, typename Outcome, size_t kRows>
const Case<Facts, Outcome>& select_case(const Case<Facts, Outcome> (&table)[kRows],
                                        const Facts& facts) {
  const Case<Facts, Outcome>* row = find_case(table, facts);
  KEELSON_CHECK(row != nullptr, "the table covers every case");
  return *row;
}

}  // namespace keelson::base
