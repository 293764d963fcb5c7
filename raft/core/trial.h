// The count of one trial election, which trial.cc describes. Not thread-safe.
#pragma once

#include <cstddef>
#include <set>

#include "api/base/ids.h"
#include "raft/core/message.h"

namespace keelson::core {

class Trial {
 public:
  explicit Trial(Term asked_term) : asked_term_(asked_term) {}

  // Tells the responses to this trial from those to earlier ones.
  Term asked_term() const { return asked_term_; }
  // `response` is a voter's, to a pre-vote.
  void record(const Message& response);
  bool is_won(size_t quorum) const;

 private:
  Term asked_term_;
  std::set<MemberId> grants_;
};

}  // namespace keelson::core
