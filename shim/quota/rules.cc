#include "shim/quota/rules.h"

#include <algorithm>
#include <functional>
#include <span>
#include <utility>

#include "api/base/check.h"

namespace keelson::quota {
namespace {

constexpr double kDefaultBurstSeconds = 5;

auto count_wildcards(const Rule& rule) {
  return std::ranges::count_if(rule.pattern, [](char c) { return c == '*' || c == '{'; });
}

// Removes the first directory of `key` with its slash, and returns it. Empty if there is none.
std::string_view take_directory(std::string_view& key) {
  const std::string_view directory = key.substr(0, key.find('/') + 1);
  key.remove_prefix(directory.size());
  return directory;
}

// The length of the start of `key` that matches `pattern`, or 0.
size_t match(std::string_view pattern, std::string_view key) {
  std::string_view rest = key;
  while (!pattern.empty()) {
    if (pattern[0] != '*' && pattern[0] != '{') {
      if (!rest.starts_with(pattern[0])) return 0;
      rest.remove_prefix(1);
      pattern.remove_prefix(1);
      continue;
    }
    const std::string_view directory = take_directory(rest);
    if (directory.empty()) return 0;
    // An API group has its resources below it, and "services" has specs and endpoints.
    if (take_directory(pattern) == kAnyResource &&
        (directory == "services/" || directory.find('.') != std::string_view::npos))
      take_directory(rest);
  }
  return key.size() - rest.size();
}

}  // namespace

Rules::Rules(std::vector<Rule> rules) : rules_(std::move(rules)) {
  for (size_t i = 0; i < rules_.size(); ++i) rules_[i].number = i + 1;
  std::ranges::stable_sort(rules_, {}, count_wildcards);
  for (size_t i = 0; i < rules_.size() && count_wildcards(rules_[i]) == 0; ++i) {
    const std::string& prefix = rules_[i].pattern;
    KEELSON_CHECK(!prefix.empty() && literals_.emplace(prefix, i).second, "the prefixes differ");
  }
  for (size_t i = literals_.size(); i < rules_.size(); ++i)
    head_lengths_.push_back(rules_[i].pattern.find_first_of("*{"));
  for (const auto& literal : literals_) {
    // Most such rules only override a pattern, which finds their prefix anyway.
    const std::string& prefix = literal.first;
    const std::string key = prefix + "directory/";
    const auto finds = [&](const Rule& rule) { return match(rule.pattern, key) == prefix.size(); };
    if (std::ranges::none_of(std::span(rules_).subspan(literals_.size()), finds) &&
        std::ranges::count(literal_lengths_, prefix.size()) == 0)
      literal_lengths_.push_back(prefix.size());
  }
}

Rules::Prefixes Rules::prefixes_of(std::string_view key) const {
  Prefixes out;
  for (const size_t length : literal_lengths_) {
    if (length <= key.size() && literals_.contains(absl::string_view(key.data(), length)))
      out.push_back(key.substr(0, length));
  }
  for (size_t i = literals_.size(); i < rules_.size(); ++i) {
    const std::string_view pattern = rules_[i].pattern;
    const size_t head = head_lengths_[i - literals_.size()];
    if (!key.starts_with(pattern.substr(0, head))) continue;
    const size_t rest = match(pattern.substr(head), key.substr(head));
    const std::string_view prefix = key.substr(0, head + rest);
    if (rest > 0 && std::ranges::count(out, prefix) == 0) out.push_back(prefix);
  }
  std::ranges::sort(out, std::greater(), &std::string_view::size);
  return out;
}

absl::InlinedVector<size_t, 4> Rules::rules_of(std::string_view prefix) const {
  absl::InlinedVector<size_t, 4> out;
  const auto literal = literals_.find(absl::string_view(prefix.data(), prefix.size()));
  if (literal != literals_.end()) out.push_back(literal->second);
  for (size_t i = literals_.size(); i < rules_.size(); ++i) {
    if (match(rules_[i].pattern, prefix) == prefix.size()) out.push_back(i);
  }
  return out;
}

Limits Rules::limits_of(std::string_view prefix) const {
  const auto matching = rules_of(prefix);
  const auto first = [&](std::optional<double> Rule::*field) -> std::optional<double> {
    for (const size_t i : matching) {
      if (const std::optional<double> limit = rules_[i].*field)
        return limit == kUnlimited ? std::nullopt : limit;
    }
    return std::nullopt;
  };
  // A burst belongs to the rate of its own rule.
  const auto rate = [&](std::optional<double> Rule::*field) -> Rate {
    for (const size_t i : matching) {
      const std::optional<double> limit = rules_[i].*field;
      if (!limit) continue;
      if (limit == kUnlimited) return {std::nullopt, 0, true};
      const auto burst = field == &Rule::writes_per_second ? rules_[i].burst : std::nullopt;
      return {limit, burst.value_or(std::max(*limit * kDefaultBurstSeconds, 1.0))};
    }
    return {};
  };
  return {first(&Rule::bytes), first(&Rule::keys), rate(&Rule::writes_per_second),
          rate(&Rule::bytes_per_second)};
}

}  // namespace keelson::quota
