// /health, /livez and /readyz with etcd's checks, bodies and codes (etcd 3.7, etcdhttp/health.go).
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/done.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/model/store.h"
#include "shim/http/query.h"
#include "shim/transport/service.h"

namespace keelson::http {

using Respond = std::function<void(transport::HttpResponse)>;

// The response to a GET while the server recovers or waits for a quorum or a KMS plugin: it is
// alive, since a restart would not help, but not ready.
transport::HttpResponse while_starting(std::string_view path, const Query& query);

// Thread-safe; nothing blocks: checks that wait answer later.
class Health {
 public:
  // `encryption_fault` as HttpOptions has it.
  Health(model::StoreHealth& store, base::Logger& logger, base::Registry& metrics,
         std::function<std::string()> encryption_fault);

  // /health: alarms, then leader, then a read; ?serializable=true reads locally, ?exclude=ALARM.
  void health(const Query& query, Respond respond);
  // /livez and /readyz, whole or one check ("/readyz/linearizable_read" has the check's name).
  // An unknown check answers 404.
  void livez(std::string_view check, const Query& query, Respond respond);
  void readyz(std::string_view check, const Query& query, Respond respond);

 private:
  // Answers "" when the check passes, or its failure in etcd's words.
  using Check = std::function<void(std::function<void(std::string)>)>;
  struct Named {
    std::string name;
    Check check;
  };
  struct Run;
  struct Outcome {
    base::Gauge* last = nullptr;
    base::Counter* success = nullptr;
    base::Counter* failure = nullptr;
  };

  void run(const std::string& type, const std::vector<Named>& checks, std::string_view only,
           const Query& query, Respond respond);
  void finish(const Run& run);
  void read_through_log(base::Done<model::Error> done);
  void answer_health(std::string reason, const Respond& respond);

  model::StoreHealth& store_;
  base::Logger& logger_;
  const std::function<std::string()> encryption_fault_;
  std::vector<Named> live_, ready_;
  base::Counter& successes_;
  base::Counter& failures_;
  std::map<std::string, Outcome> outcomes_;  // "readyz/linearizable_read"; fixed after construction
};

}  // namespace keelson::http
