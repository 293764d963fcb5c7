#include "backends/sql/choice/rivals.h"

#include <algorithm>
#include <utility>

#include "api/base/case_table.h"
#include "api/base/check.h"

namespace keelson::sql::rule {

namespace {

// One address of the URL.
struct Address {
  const Memory& memory;
  const Situation& situation;
  const Choice& choice;
  const Observation& seen;
  const Copy* copy;  // null if it stands for no copy of the store
};

enum class Rivalry : uint8_t {
  kUnchanged,  // a rival stays one; for any other address, the time counts anew
  kEnded,      // it is no rival, and its time counts anew
  kGrowing,    // it becomes a rival once this has been so for the grace period
};

bool is_silent(const Address& address) {
  return !address.seen.answered();
}

bool is_no_copy(const Address& address) {
  return address.copy == nullptr;
}

bool leads_home(const Address& address) {
  KEELSON_CHECK(address.copy != nullptr, "an earlier row takes addresses without a copy");
  return address.copy->home || address.seen.address == address.memory.home;
}

bool is_replica(const Address& address) {
  return address.seen.server.role == Role::kReplica;
}

bool primaries_are_equals(const Address& address) {
  return address.situation.several_primaries;
}

bool accepts_writes(const Address& address) {
  return address.seen.server.role == Role::kPrimary;
}

bool home_is_in_use(const Address& address) {
  return address.choice.action == Choice::Action::kUse && address.choice.at_home;
}

constexpr base::Case<Address, Rivalry> kRivalCases[] = {
    // A rival does not catch up by being down.
    {"silent", {is_silent}, Rivalry::kUnchanged},
    // It has another store or none, or it is a second address of a server.
    {"no copy", {is_no_copy}, Rivalry::kEnded},
    // Home is not its own rival.
    {"home", {leads_home}, Rivalry::kEnded},
    // It replicates again, so a later promotion may be a failover.
    {"replica", {is_replica}, Rivalry::kEnded},
    // With such an engine, a second writable server is normal.
    {"several primaries", {primaries_are_equals}, Rivalry::kEnded},
    // In a switchover both accept writes too, but only briefly.
    {"writable beside home", {accepts_writes, home_is_in_use}, Rivalry::kGrowing},
    // It is read-only, or home is away and this may be the failover.
    {"no evidence", {base::otherwise}, Rivalry::kUnchanged},
};

}  // namespace

void track_rivals(Memory& memory, const Situation& situation, const Copies& copies,
                  const Choice& choice) {
  std::map<std::string, base::MonotonicTime> still_writable;
  for (const Observation& each : situation.servers) {
    const auto copy = std::ranges::find(copies, &each, &Copy::seen);
    const Address address{memory, situation, choice, each, copy == copies.end() ? nullptr : &*copy};
    switch (base::select_case(kRivalCases, address).outcome) {
      case Rivalry::kUnchanged:
        break;
      case Rivalry::kEnded:
        memory.rivals.erase(each.address);
        break;
      case Rivalry::kGrowing: {
        const base::MonotonicTime since =
            memory.writable_since.try_emplace(each.address, situation.now).first->second;
        if (situation.now - since >= situation.grace) memory.rivals.insert(each.address);
        still_writable.emplace(each.address, since);
        break;
      }
    }
  }
  memory.writable_since = std::move(still_writable);
}

}  // namespace keelson::sql::rule
