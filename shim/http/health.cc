#include "shim/http/health.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "api/model/disk_faults.h"

namespace keelson::http {

namespace {
bool has_alarm(model::StoreHealth& store, model::AlarmType type) {
  for (const model::AlarmMember& alarm : store.status().alarms) {
    if (alarm.type == type) return true;
  }
  return false;
}

std::string_view alarm_name(model::AlarmType type) {
  switch (type) {
    case model::AlarmType::kNoSpace:
      return "NOSPACE";
    case model::AlarmType::kCorrupt:
      return "CORRUPT";
    case model::AlarmType::kNone:
      break;
  }
  return "UNKNOWN";
}

// The first alarm that is not excluded, as /health words it; "" for none.
std::string alarm_reason(model::StoreHealth& store, const std::vector<std::string>& excluded) {
  for (const model::AlarmMember& alarm : store.status().alarms) {
    std::string name(alarm_name(alarm.type));
    if (std::find(excluded.begin(), excluded.end(), name) == excluded.end()) return "ALARM " + name;
  }
  return "";
}

transport::HttpResponse health_response(const std::string& reason) {
  if (!reason.empty())
    return base::text_response(503, R"({"health":"false","reason":")" + reason + "\"}\n");
  return {200, {{"content-type", "text/plain; charset=utf-8"}}, R"({"health":"true","reason":""})"};
}
}  // namespace

transport::HttpResponse while_starting(std::string_view path, const Query& query) {
  if (path == "/livez" || path == "/livez/serializable_read")
    return base::text_response(200, "ok\n");
  // The serializable form is the liveness probe of older kubeadm manifests.
  if (path == "/health")
    return health_response(query.first("serializable") == "true" ? "" : "STARTING");
  return base::text_response(503, "the server is starting; see its log for progress\n");
}

Health::Health(model::StoreHealth& store, base::Logger& logger, base::Registry& metrics,
               std::function<std::string()> encryption_fault)
    : store_(store),
      logger_(logger),
      encryption_fault_(std::move(encryption_fault)),
      successes_(metrics.counter("etcd_server_health_success", "Successful /health checks.")),
      failures_(metrics.counter("etcd_server_health_failures", "Failed /health checks.")) {
  Named serializable{"serializable_read", [](auto done) { done(""); }};
  Named linearizable{
      "linearizable_read", [this](auto done) {
        read_through_log([done](model::Error error) { done(std::string(model::text_of(error))); });
      }};
  Named corruption{"data_corruption", [this](auto done) {
                     bool corrupt = has_alarm(store_, model::AlarmType::kCorrupt);
                     done(corrupt ? "alarm activated: CORRUPT" : "");
                   }};
  Named learner{"non_learner", [this](auto done) {
                  done(store_.status().is_learner ? "not supported for learner" : "");
                }};
  live_ = {serializable};
  ready_ = {corruption, serializable, linearizable, learner};
  // etcd does not start with such a flag, and so has no such check.
  if (store_.status().invalid_auth_token) {
    ready_.push_back({"auth_token", [this](auto done) {
                        done(store_.auth_required() ? std::string(model::kInvalidAuthTokenFault)
                                                    : "");
                      }});
  }
  auto register_checks = [&](const std::string& type, const std::vector<Named>& checks) {
    for (const Named& named : checks) {
      base::Labels gauge{{"name", named.name}, {"type", type}};
      auto counter = [&](const char* status) {
        base::Labels labels{{"name", named.name}, {"status", status}, {"type", type}};
        return &metrics.counter("etcd_server_healthchecks_total", "Health checks by outcome.",
                                labels);
      };
      outcomes_[type + "/" + named.name] = {
          &metrics.gauge("etcd_server_healthcheck", "The last outcome of a health check.", gauge),
          counter("success"), counter("error")};
    }
  };
  register_checks("livez", live_);
  register_checks("readyz", ready_);
}

// etcd's reads pass the log and hang with it. Ours do not have to, but a server that can write
// nothing is not well.
void Health::read_through_log(base::Done<model::Error> done) {
  const model::StoreStatus status = store_.status();
  if (status.stuck || std::ranges::count(status.errors, model::kDiskStalledFault) > 0)
    return std::move(done)(model::Error::kTimeout);
  if (store_.differs_from_quorum()) return std::move(done)(model::Error::kDiffersFromQuorum);
  if (status.repairing) return std::move(done)(model::Error::kValueUnreadable);
  store_.read_barrier(std::move(done));
}

void Health::answer_health(std::string reason, const Respond& respond) {
  if (reason.empty()) {
    successes_.add();
  } else {
    failures_.add();
    KEELSON_LOG(logger_, kWarn, "serving /health false", {"reason", reason});
  }
  respond(health_response(reason));
}

void Health::health(const Query& query, Respond respond) {
  std::string reason = alarm_reason(store_, query.all("exclude"));
  bool serializable = query.first("serializable") == "true";
  if (reason.empty() && !serializable) {
    const model::StoreStatus status = store_.status();
    if (status.leader == MemberId()) reason = "RAFT NO LEADER";
    if (!status.errors.empty()) reason = status.errors.front();
  }
  if (!reason.empty() || serializable) {
    answer_health(std::move(reason), respond);
    return;
  }
  read_through_log([this, respond = std::move(respond)](model::Error error) {
    bool ok = error == model::Error::kNone;
    answer_health(ok ? "" : "RANGE ERROR:" + std::string(model::text_of(error)), respond);
  });
}

// One request's checks, some of which answer later.
struct Health::Run {
  std::string type;
  std::vector<std::string> names, failures;
  std::atomic<size_t> waiting{0};
  bool verbose = false, single = false;
  Respond respond;
};

void Health::run(const std::string& type, const std::vector<Named>& checks, std::string_view only,
                 const Query& query, Respond respond) {
  auto state = std::make_shared<Run>();
  state->type = type;
  state->verbose = query.has("verbose");
  state->single = !only.empty();
  state->respond = std::move(respond);
  std::vector<const Named*> chosen;
  std::vector<std::string> excluded = query.all("exclude");
  for (const Named& named : checks) {
    bool skipped = std::find(excluded.begin(), excluded.end(), named.name) != excluded.end();
    if (state->single ? named.name == only : !skipped) chosen.push_back(&named);
  }
  if (state->single && chosen.empty()) {
    state->respond(base::text_response(404, "404 page not found\n"));
    return;
  }
  state->failures.resize(chosen.size());
  for (const Named* named : chosen) state->names.push_back(named->name);
  state->waiting = chosen.size() + 1;
  auto one_done = [this, state] {
    if (state->waiting.fetch_sub(1) == 1) finish(*state);
  };
  for (size_t i = 0; i < chosen.size(); ++i) {
    chosen[i]->check([state, i, one_done](std::string failure) {
      state->failures[i] = std::move(failure);
      one_done();
    });
  }
  one_done();
}

void Health::finish(const Run& run) {
  std::string lines;
  bool ok = true;
  for (size_t i = 0; i < run.names.size(); ++i) {
    bool passed = run.failures[i].empty();
    const Outcome& outcome = outcomes_.at(run.type + "/" + run.names[i]);
    outcome.last->set(passed);
    (passed ? outcome.success : outcome.failure)->add();
    ok &= passed;
    lines += passed ? "[+]" + run.names[i] + " ok\n"
                    : "[-]" + run.names[i] + " failed: " + run.failures[i] + "\n";
  }
  // Only a warning: the server keeps serving with the keys that it has loaded.
  if (encryption_fault_ && run.type == "readyz" && !run.single) {
    const std::string fault = encryption_fault_();
    if (!fault.empty()) lines += "[!]encryption_config warning: " + fault + "\n";
  }
  if (ok) {
    run.respond(base::text_response(200, (run.verbose ? lines : "") + "ok\n"));
    return;
  }
  KEELSON_LOG(logger_, kWarn, "Health check error", {"path", "/" + run.type}, {"reason", lines});
  run.respond(base::text_response(503, lines + "\n"));
}

void Health::livez(std::string_view check, const Query& query, Respond respond) {
  run("livez", live_, check, query, std::move(respond));
}

void Health::readyz(std::string_view check, const Query& query, Respond respond) {
  run("readyz", ready_, check, query, std::move(respond));
}

}  // namespace keelson::http
