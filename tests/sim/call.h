// One request of a client on keys, how it is put to a store, and whether the answer can be true.
//
// The answers carry revisions, so no search for an order is needed: the revision says where in the
// one history the request took effect. It has to be behind everything that was there when the
// client asked (linearizable), and what is answered has to be the state there.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "api/model/store.h"
#include "tests/sim/truth.h"

namespace keelson::sim {

struct Call {
  enum class Kind : uint8_t { kPut, kDelete, kSwap, kPair, kGet, kList, kCompact };
  Kind kind = Kind::kGet;
  model::Caller caller;
  std::string key, other, value;
  Revision at = 0;  // kGet: an old revision; kSwap: that `key` must have; kCompact: up to there
  bool serializable = false;
  uint64_t write = 0;  // the number with which `value` begins
  Revision floor = 0;  // the latest revision when it was asked
  std::shared_ptr<bool> cancelled = std::make_shared<bool>(false);  // its client has given up

  bool writes() const { return kind < Kind::kGet; }
};

// `asked` stays until `done` was called.
void put_to(model::Store& store, const Call& asked, base::Done<model::Reply> done);

// "" or how the answer contradicts what is known. REQUIRES: the answer is no error.
std::string contradiction(const Truth& truth, const Call& call, const model::Reply& reply);

}  // namespace keelson::sim
