// What operators ask of a running server.
#pragma once

#include <functional>
#include <memory>

#include "api/base/mutex.h"
#include "api/base/threads.h"
#include "api/model/encryption.h"
#include "backends/crypt/keys/key_manager.h"

namespace keelson::crypt {

class Control final : public model::Encryption {
 public:
  // Both outlive it.
  Control(Keeper& keeper, base::Threads& threads) : keeper_(keeper), threads_(threads) {}

  // One at a time; another one is refused.
  void report(base::Done<model::EncryptionReply> done) override;
  void verify(base::Done<model::EncryptionReply> done) override;
  void rotate(base::Done<std::string> done) override;
  // Waits for the last one.
  void stop();

 private:
  template <class Reply>
  void ask(base::Done<Reply> done, Reply busy, std::function<Reply()> work);

  Keeper& keeper_;
  base::Threads& threads_;
  base::Mutex mutex_;
  bool busy_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::unique_ptr<base::Thread> thread_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::crypt
