// A seeded model of key management. Two instances share a store, while their files are edited and
// rolled back, they are paused and killed, and KMS plugins fail. After every step:
//
//   - The file that a live instance has accepted reads every acknowledged value. With no live
//     instance, one of the files accepted last does.
//   - No encrypted Secret has become plaintext unless `identity` was first.
//   - `status` and `verify` change nothing. If `status` says that the data conform, no Secret is in
//     plaintext. `verify` passes only if the file on disk reads everything.
//
// Each run ends by checking that the store converges once the faults stop.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdlib>

#include "tests/backends/key_model/model_store.h"
#include "tests/support/sanitizer.h"
#include "tests/support/seed.h"
#include "tests/support/seeded_random.h"

namespace keelson::tests {
namespace {

// Providers are letters, as in encryption_files.h.
struct File {
  std::string secrets = "a", configmaps;
  bool misspelt = false;

  std::string text() const {
    return encryption_file(secrets, misspelt ? "secret" : "secrets") +
           (configmaps.empty() ? "" : encryption_entry(configmaps, "configmaps"));
  }
  bool encrypts() const { return !misspelt && secrets.front() != '-'; }
  bool decrypts() const { return !misspelt && secrets.front() == '-'; }
};

struct Host {
  std::string path;
  File file, previous, accepted;
  std::unique_ptr<ModelInstance> instance;
  bool paused = false;
  bool live = false;  // its heartbeat has not expired since it accepted its file
};

class Model {
 public:
  Model(uint64_t seed, bool skip_keyring_check) : random_(seed) {
    store_.faults.skip_keyring_check = skip_keyring_check;
    for (size_t i = 0; i < hosts_.size(); ++i) {
      hosts_[i].path = "/etc/" + std::to_string(i);
      save(hosts_[i], {});
      start(hosts_[i]);
    }
  }

  // "" or the first violation, with the steps that led to it.
  std::string run(int steps) {
    std::string violation;
    for (int i = 0; i < steps && violation.empty(); ++i) {
      const size_t which = random_.below(2);
      trace_ += "\n" + std::to_string(which) + " ";
      step(hosts_[which], hosts_[1 - which]);
      violation = check_readable();
      if (violation.empty()) violation = check_plaintext();
      if (violation.empty()) violation = check_reports(hosts_[which]);
    }
    if (violation.empty()) violation = check_convergence();
    return violation.empty() ? "" : violation + trace_;
  }

 private:
  void step(Host& host, Host& other) {
    const uint64_t dice = random_.below(100);
    if (dice < 20) return edit(host, other);
    if (dice < 27) return disturb_kms();
    if (host.paused && random_.chance(70)) return;
    // A write that has waited is the first thing that a resumed instance does.
    if (std::exchange(host.paused, false)) return put(host);
    if (dice < 33 && host.instance != nullptr) {
      trace_ += "pause";
      host.paused = true;
      host.live = false;
      return host.instance->set_live(false);
    }
    if (dice >= 40) return work(host);
    trace_ += "killed in: ";
    store_.faults.calls_until_crash = static_cast<int>(random_.between(1, 25));
    work(host);
    store_.faults.calls_until_crash = -1;
    kill(host);
    if (store_.restore(host.file.text()).empty()) host.accepted = host.file;
  }

  void work(Host& host) {
    if (host.instance == nullptr) return start(host);
    const uint64_t dice = random_.below(100);
    if (dice < 25) {
      put(host);
    } else if (dice < 55) {
      reload(host);
    } else if (dice < 67) {
      trace_ += "rotate: " + error_message(host.instance->key_manager().rotate());
    } else if (dice < 75) {
      trace_ += "checkpoint";
      host.instance->checkpoint();
    } else {
      trace_ += "re-encrypt";
      host.instance->reencrypt(random_.between(1, 14));
    }
  }

  void put(Host& host) {
    trace_ += host.instance->put(random_.chance(80) ? "secrets" : "configmaps") ? "put" : "no put";
  }

  void reload(Host& host) {
    store_.clock.advance(std::chrono::minutes(1));
    if (host.instance->reload()) accept(host);
    trace_ += "reload: " + host.instance->key_manager().warning();
  }

  void start(Host& host) {
    host.instance = std::make_unique<ModelInstance>(store_, host.path);
    const std::string error = host.instance->start();
    trace_ += "start: " + error;
    if (error.empty()) return accept(host);
    kill(host);
  }

  static void accept(Host& host) {
    host.accepted = host.file;
    host.live = true;
  }

  static void kill(Host& host) {
    if (host.instance != nullptr) host.instance->set_live(false);
    host.instance.reset();
    host.live = false;
  }

  void save(Host& host, File file) {
    trace_ += "file " + file.secrets + "/" + file.configmaps + (file.misspelt ? " misspelt " : " ");
    identity_was_first_ = identity_was_first_ || file.decrypts();
    write_file(store_.disk, host.path, file.text());
    host.previous = std::exchange(host.file, std::move(file));
  }

  void edit(Host& host, Host& other) {
    File file = random_.chance(70) ? host.accepted : host.file;
    const bool secrets = random_.chance(80);
    std::string& list = secrets ? file.secrets : file.configmaps;
    const std::string_view choices = secrets ? "abAXYZ-" : "abc-";
    const char provider = choices[random_.below(choices.size())];
    const uint64_t dice = random_.below(100);
    if (dice < 45) {
      std::erase(list, provider);
      if (provider == 'X' || provider == 'Y') std::erase(list, provider == 'X' ? 'Y' : 'X');
      list.insert(dice < 33 ? 0 : list.size(), 1, provider);
    } else if (dice < 65) {
      if (list.size() > (secrets ? 1u : 0u)) list.erase(random_.below(list.size()), 1);
    } else if (dice < 70) {
      file.misspelt = !file.misspelt;
    } else {
      file = dice < 85 ? host.previous : other.accepted;
    }
    if (random_.chance(50)) save(other, file);
    save(host, file);
  }

  void disturb_kms() {
    crypt::FakeKms& plugin = store_.kms.at(random_.chance(50) ? "/x" : "/y");
    const uint64_t dice = random_.below(8);
    trace_ += "kms " + std::to_string(dice);
    plugin.unreachable = dice == 0;
    plugin.healthz = dice == 1 ? "sealed" : "ok";
    plugin.failing = dice == 2 ? "Encrypt" : dice == 3 ? "Decrypt" : "";
    plugin.garbles = dice == 4;
    if (dice == 5) plugin.key_id = "key-" + std::to_string(++store_.last_id);
  }

  std::string check_readable() {
    std::string error;
    bool readable = false;
    for (const Host& host : hosts_) {
      error = store_.restore(host.accepted.text());
      if (host.live && !error.empty()) return "unreadable for " + host.path + ": " + error;
      readable = readable || error.empty();
    }
    return readable ? "" : "unreadable with either file: " + error;
  }

  std::string check_plaintext() {
    const std::string raw = store_.raw_data();
    for (const std::string& value : store_.acknowledged) {
      if (raw.find(value) == std::string::npos) {
        encrypted_.insert(value);
      } else if (value.starts_with("<secrets") && encrypted_.contains(value) &&
                 !identity_was_first_) {
        return value + " was decrypted";
      }
    }
    return "";
  }

  std::string check_reports(Host& host) {
    if (host.instance == nullptr || host.paused) return "";
    const std::string before = store_.keyring();
    const auto status = host.instance->key_manager().key_status();
    const bool verified = host.instance->key_manager().verify().ok();
    if (store_.keyring() != before) return "status or verify changed the keyring";
    if (verified && !store_.restore(host.file.text()).empty()) return "verify passed wrongly";
    const bool exposed = store_.raw_data().find("<secrets") != std::string::npos;
    const bool matches_config = status.ok() && status->matches_config;
    return matches_config && exposed && host.accepted.encrypts() ? "status hides plaintext" : "";
  }

  // Both instances move to the new key `n` by the documented procedure.
  std::string check_convergence() {
    store_.kms = {};
    File file = hosts_[store_.restore(hosts_[0].accepted.text()).empty() ? 0 : 1].accepted;
    for (Host& host : hosts_) kill(host);
    store_.query("UPDATE instances SET heartbeat = 0");
    for (const File& next : {File{"n" + file.secrets, "n" + file.configmaps}, File{"n", "n"}}) {
      for (Host& host : hosts_) save(host, next);
      for (const size_t which : {0u, 1u, 0u, 1u}) {
        Host& host = hosts_[which];
        if (host.instance == nullptr) start(host);
        if (host.instance == nullptr) return "no start after the faults ended";
        reload(host);
        host.instance->reencrypt();
        if (!host.instance->put("secrets")) return "no write after the faults ended";
      }
    }
    const auto status = hosts_[0].instance->key_manager().key_status();
    if (!status.ok() || !status->matches_config || !status->warning.empty() ||
        !hosts_[1].instance->key_manager().verify().ok())
      return "the store does not converge: " + store_.keyring();
    if (store_.keyring().find("copies") != std::string::npos) return "an old key was not erased";
    return store_.restore(encryption_file("n"));
  }

  SeededRandom random_;
  ModelStore store_;
  std::array<Host, 2> hosts_;
  std::set<std::string> encrypted_;
  bool identity_was_first_ = false;
  std::string trace_;
};

constexpr int kSteps = 120;

TEST(KeyModel, EveryAcknowledgedValueStaysReadable) {
  const uint64_t first = run_seed(),
                 runs = std::getenv("KEELSON_PROVE") != nullptr ? 500 : scaled_rounds(10);
  for (uint64_t seed = first; seed < first + runs; ++seed)
    ASSERT_EQ(Model(seed, false).run(kSteps), "") << "KEELSON_SEED=" << seed;
}

TEST(KeyModel, TheCheckerFindsTheLossWithoutTheKeyringCheck) {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    const std::string violation = Model(seed, true).run(kSteps);
    if (violation.find("which this store does not have") == std::string::npos) continue;
    EXPECT_THAT(violation, testing::StartsWith("unreadable"));
    EXPECT_EQ(Model(seed, false).run(kSteps), "");
    return;
  }
  FAIL() << "no run wrote with a deleted seed";
}

}  // namespace
}  // namespace keelson::tests
