#include "shim/lab/injector.h"

#include <algorithm>
#include <string>

#include "api/base/utf8.h"

namespace keelson::lab {

void Injector::use(const Rules& rules) {
  // Each rule has its own sequence, so that the traffic of one does not change another's faults.
  base::SeededRandom seeds(rules.seed);
  std::vector<ActiveRule> active;
  for (const Rule& rule : rules.list) {
    base::Counter& faults = metrics_.counter(
        "keelson_lab_faults_total", "Faults that were injected on purpose.",
        {{"action", std::string(name_of(rule.action))}, {"rule", base::printable(rule.name)}});
    active.push_back({rule, Trigger(seeds.next()), &faults});
  }
  const base::Lock lock(mutex_);
  rules_.swap(active);
  for (const ActiveRule& former : active) log_totals(former);
}

void Injector::log_totals(const ActiveRule& active) const {
  if (active.trigger.selected() == 0) {
    KEELSON_LOG(logger_, kWarn, "a fault rule has selected nothing; check its selectors",
                {"rule", active.rule.name});
    return;
  }
  KEELSON_LOG(logger_, kInfo, "a fault rule has ended", {"rule", active.rule.name},
              {"selected", active.trigger.selected()}, {"faults", active.trigger.fired()});
}

bool Injector::has_rules(Action action) const {
  const base::Lock lock(mutex_);
  return std::ranges::any_of(
      rules_, [action](const ActiveRule& active) { return active.rule.action == action; });
}

bool Injector::selects(Action action, const Subject& subject) const {
  const base::Lock lock(mutex_);
  return std::ranges::any_of(rules_, [&](const ActiveRule& active) {
    return active.rule.action == action && active.rule.select(subject) != nullptr;
  });
}

std::optional<base::Duration> Injector::inject(Action action, const Subject& subject,
                                               Revision revision) {
  std::optional<base::Duration> total;
  const base::Lock lock(mutex_);
  for (ActiveRule& active : rules_) {
    if (active.rule.action != action) continue;
    const Access* access = active.rule.select(subject);
    if (access == nullptr) continue;
    const std::optional<base::Duration> duration = active.trigger.next(active.rule);
    if (!duration) continue;

    active.faults->add();
    KEELSON_LOG(logger_, kInfo, "injected a fault", {"rule", active.rule.name},
                {"action", name_of(action)}, {"operation", name_of(access->operation)},
                {"key", base::printable(access->key)},
                {"revision", access->event_revision.value_or(revision)}, {"duration", *duration});
    total = total.value_or(base::Duration(0)) + *duration;
    if (!has_duration(action)) break;
  }
  return total;
}

}  // namespace keelson::lab
