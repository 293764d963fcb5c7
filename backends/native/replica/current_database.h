// The Database (database.h) of the state that the store got last.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <utility>

#include "backends/native/database/database.h"

namespace keelson::native {

// For the thread that installs states: the starting thread, and then the log thread.
class CurrentDatabase {
 public:
  using Make = std::function<std::shared_ptr<Database>()>;  // of an empty state

  explicit CurrentDatabase(Make make) : make_(std::move(make)) { replace(); }

  const Make& maker() const { return make_; }
  const std::shared_ptr<Database>& get() const { return database_; }
  // For a start, which may try several states. Call publish() afterwards.
  std::shared_ptr<Database>& slot() { return database_; }
  void publish() { values_ = database_->values.get(); }
  // Changes to a new one, for the state that is about to be installed.
  void replace() {
    database_ = make_();
    publish();
  }

  // Whether `values` are those of the current state. Thread-safe.
  bool has(const backends::ValueStore& values) const { return &values == values_; }

 private:
  const Make make_;
  std::shared_ptr<Database> database_;
  std::atomic<const backends::ValueStore*> values_{nullptr};
};

}  // namespace keelson::native
