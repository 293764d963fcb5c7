// Runs the operator's status, verify and rotate requests on a background thread. Thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "api/base/mutex.h"
#include "api/base/threads.h"
#include "api/model/encryption.h"
#include "backends/storage/crypt/keys/key_manager.h"

namespace keelson::crypt {

class Control final : public model::Encryption {
 public:
  // The references must outlive this object. `warning`, unless empty, is added to every report.
  Control(KeyManager& key_manager, base::Threads& threads, std::string warning)
      : key_manager_(key_manager), threads_(threads), warning_(std::move(warning)) {}

  // One request runs at a time; others fail with Unavailable.
  void report(base::Done<absl::StatusOr<model::EncryptionReport>> done) override;
  void verify(base::Done<absl::StatusOr<model::EncryptionReport>> done) override;
  void rotate(base::Done<absl::Status> done) override;
  // Waits for the running request and rejects later ones.
  void stop();

 private:
  template <class Response>
  void run_async(base::Done<Response> done, std::function<Response()> work);

  KeyManager& key_manager_;
  base::Threads& threads_;
  const std::string warning_;
  base::Mutex mutex_;
  bool busy_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::unique_ptr<base::Thread> thread_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::crypt
