#include "backends/sql/choice/read_only_cases.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "api/base/case_table.h"
#include "api/base/check.h"

namespace keelson::sql::rule {

namespace {

// A read-only primary, which may or may not be the server that took the last write.
struct Suspect {
  const Memory& memory;
  const Situation& situation;
  const Copy& copy;
  const Observation& seen;
  const Observation* challenger;  // see find_challenger()
};

// The first other copy that has as good a right as `copy`, or a better one. Null if there is none.
const Observation* find_challenger(const Copies& copies, const Copy& copy) {
  for (const Copy& other : copies) {
    if (&other == &copy) continue;
    if (other.seen->takeover.supersedes(copy.seen->takeover)) return other.seen;
    const bool is_twin = other.seen->self_named && other.seen->takeover == copy.seen->takeover;
    // Of two twins, the instance knows that it has used the one at home.
    if (is_twin && !copy.home) return other.seen;
  }
  return nullptr;
}

// Conditions.

bool never_written_through(const Suspect& suspect) {
  if (suspect.seen.self_named) return false;
  if (suspect.seen.restarted) return false;
  // A store without a takeover names no server, so that proves nothing.
  return suspect.seen.takeover != Takeover();
}

bool later_takeover_remembered(const Suspect& suspect) {
  return suspect.memory.takeover.supersedes(suspect.seen.takeover);
}

bool may_lack_known_writes(const Suspect& suspect) {
  return may_have_lost_writes(suspect.seen.history, suspect.memory.takeover, suspect.seen.takeover,
                              suspect.situation.starting);
}

bool beside_home(const Suspect& suspect) {
  return !suspect.copy.home && is_home_listed(suspect.memory, suspect.situation);
}

bool has_remembered_takeover(const Suspect& suspect) {
  return suspect.seen.takeover == suspect.memory.takeover;
}

bool challenged(const Suspect& suspect) {
  return suspect.challenger != nullptr;
}

bool challenger_is_later(const Suspect& suspect) {
  KEELSON_CHECK(challenged(suspect), "there is a challenger to compare with");
  return suspect.challenger->takeover.supersedes(suspect.seen.takeover);
}

bool an_address_is_silent(const Suspect& suspect) {
  return find_silent_server(suspect.situation) != nullptr;
}

bool a_sibling_is_unknown(const Suspect& suspect) {
  return !suspect.seen.server.unknown_sibling.empty();
}

// Outcomes: the doubt, as the operator reads it.

std::string doubt_unused(const Suspect&) {
  return "it has a copy of the store, or a timeline, that no instance has written through";
}

std::string doubt_former_primary(const Suspect&) {
  return "it is a former primary";
}

std::string doubt_lost_writes(const Suspect&) {
  return "it may lack writes that this instance has seen";
}

std::string doubt_copy_of_home(const Suspect&) {
  return "it is a copy of the server that this instance has used";
}

std::string doubt_later_takeover(const Suspect& suspect) {
  return name_of(*suspect.challenger) + " has a later or a conflicting takeover";
}

std::string doubt_twin(const Suspect& suspect) {
  return "it cannot be told from " + name_of(*suspect.challenger);
}

std::string doubt_unknown_server(const Suspect& suspect, const std::string& why_unknown) {
  return absl::StrCat("another server may have taken over (", why_unknown,
                      "): make that server available",
                      suspect.seen.address.empty() ? "" : ", or remove it from the URL");
}

std::string doubt_silent_address(const Suspect& suspect) {
  return doubt_unknown_server(suspect, find_silent_server(suspect.situation)->error);
}

std::string doubt_unknown_sibling(const Suspect& suspect) {
  return doubt_unknown_server(suspect, suspect.seen.server.unknown_sibling);
}

// The server is beyond doubt if no row applies.
constexpr base::Case<Suspect, std::string (*)(const Suspect&)> kDoubtCases[] = {
    // Its record names another server, so it may be a logical replica that lags.
    {"never used", {never_written_through}, doubt_unused},
    // It was fenced off in a failover that this instance has followed.
    {"fenced", {later_takeover_remembered}, doubt_former_primary},
    // Reads would go back, and no bump could tell the clients.
    {"may lack writes", {may_lack_known_writes}, doubt_lost_writes},
    // A physical copy has the identity of its original, but not the later writes.
    {"copy of home", {beside_home, has_remembered_takeover}, doubt_copy_of_home},
    // It was fenced off in a failover that others have followed (guarantee 2).
    {"outranked", {challenged, challenger_is_later}, doubt_later_takeover},
    // One of the two is a physical copy of the other.
    {"twin", {challenged}, doubt_twin},
    // The silent server may have been promoted, and be taking writes.
    {"silent address", {an_address_is_silent}, doubt_silent_address},
    // So may another server under the same host name.
    {"unknown sibling", {a_sibling_is_unknown}, doubt_unknown_sibling},
};

}  // namespace

Choice choose_read_only(const Memory& memory, const Situation& situation, const Copies& copies,
                        ClusterId store) {
  std::string doubts;
  for (const Copy& each : copies) {
    KEELSON_CHECK(!each.writable, "a writable copy is chosen by its claim");
    if (each.seen->server.role != Role::kReadOnlyPrimary) continue;
    const Suspect suspect{memory, situation, each, *each.seen, find_challenger(copies, each)};
    const auto* doubt = base::find_case(kDoubtCases, suspect);
    if (doubt == nullptr) return accept(Choice::Action::kUse, each);
    absl::StrAppend(&doubts, name_of(*each.seen), " is read-only, and ", doubt->outcome(suspect),
                    "; ");
  }
  if (doubts.empty())
    return refuse("only replicas have the store: " + describe_servers(situation, store));
  return refuse(doubts + "reads resume when the primary is available and accepts writes");
}

}  // namespace keelson::sql::rule
