// Runs the operator's status, verify and rotate requests on a background thread. Thread-safe.
#pragma once

#include <functional>
#include <string>

#include "api/base/executor.h"
#include "api/model/encryption.h"
#include "backends/storage/crypt/keys/key_manager.h"

namespace keelson::crypt {

class Control final : public model::Encryption {
 public:
  // The references must outlive this object. `warning`, unless empty, is added to every report.
  Control(KeyManager& key_manager, base::Threads& threads, const base::Clock& clock,
          std::string warning);

  // One request runs at a time, and a few may wait. Others fail with Unavailable.
  void report(base::Done<absl::StatusOr<model::EncryptionReport>> done) override;
  void verify(base::Done<absl::StatusOr<model::EncryptionReport>> done) override;
  void rotate(base::Done<absl::Status> done) override;
  // Waits for the running request and rejects the others.
  void stop() { requests_.stop(); }

 private:
  template <class Response>
  void run_async(base::Done<Response> done, std::function<Response()> work);

  KeyManager& key_manager_;
  const std::string warning_;
  base::Executor requests_;
};

}  // namespace keelson::crypt
