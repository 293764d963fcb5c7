// The rules in force. It decides on each fault, and logs and counts it; its callers carry it out.
// Thread-safe.
#pragma once

#include <optional>
#include <vector>

#include "api/base/ids.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/base/mutex.h"
#include "shim/lab/rule.h"

namespace keelson::lab {

class Injector {
 public:
  // Both outlive the injector.
  Injector(base::Logger& logger, base::Registry& metrics) : logger_(logger), metrics_(metrics) {}

  // Replaces the rules. Their counts and random sequences start again. The log gets the totals of
  // the former ones.
  void use(const Rules& rules);

  bool has_rules(Action action) const;
  bool selects(Action action, const Subject& subject) const;
  // Lets the rules of this action decide on the subject. Nothing if none fires. Otherwise the sum
  // of their durations; of an action without a duration, only the first rule fires. The log gets
  // the revision of the selected event, or else `revision`.
  std::optional<base::Duration> inject(Action action, const Subject& subject, Revision revision);

 private:
  struct ActiveRule {
    Rule rule;
    Trigger trigger;
    base::Counter* faults;
  };

  void log_totals(const ActiveRule& active) const;

  base::Logger& logger_;
  base::Registry& metrics_;
  mutable base::Mutex mutex_;
  std::vector<ActiveRule> rules_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::lab
