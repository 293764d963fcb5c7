#include "backends/storage/crypt/keys/scan_result.h"

#include "backends/storage/crypt/envelope/commands.h"

namespace keelson::crypt {
namespace {

constexpr size_t kMaxUnlisted = 256;

// Returns "/registry/secrets/" for "/registry/secrets/default/a".
std::string_view resource_prefix(std::string_view key) {
  const size_t first = key.find('/', 1);
  if (first == std::string_view::npos) return key;
  const size_t second = key.find('/', first + 1);
  return key.substr(0, (second == std::string_view::npos ? first : second) + 1);
}

void classify_key(const Keys& keys, std::string_view key, bool encrypted, ScanResult& result) {
  const WriteRule* rule = keys.rule(key);
  if (rule != nullptr && rule->seed != SeedId()) {
    result.occupied.insert(rule->prefix);
    if (encrypted) return;
    ++result.exposed;
    if (result.rejected.ok()) result.rejected = keys.check_plaintext(key);
  } else if (encrypted) {
    std::string_view prefix = resource_prefix(key);
    if (rule != nullptr && rule->prefix.size() > prefix.size()) prefix = rule->prefix;
    // The empty prefix covers everything, which bounds the set.
    result.unlisted.emplace(result.unlisted.size() < kMaxUnlisted ? prefix : "");
  }
}

}  // namespace

void ScanResult::reset() {
  *this = {};
}

void ScanResult::add_row(const Keys& keys, std::string_view key, SeedId seed, size_t bytes) {
  ValueCount& count = by_seed[seed];
  ++count.values;
  count.bytes += static_cast<int64_t>(bytes);
  classify_key(keys, key, seed != SeedId(), *this);
}

void ScanResult::add_record(const Keys& keys, std::span<const std::string_view> commands,
                            SeedId seed) {
  int64_t encrypted_commands = 0;
  for (std::string_view command : commands)
    encrypted_commands += keys.seed_for_command(command) != SeedId() ? 1 : 0;
  if (seed != SeedId()) by_seed[seed].values += encrypted_commands;
  for (std::string_view command : commands) {
    each_key(command, [&](std::string_view key) {
      // Other keys are encrypted only because they share a record with a protected one.
      if (encrypted_commands == 0 || keys.seed_for(key) != SeedId())
        classify_key(keys, key, seed != SeedId(), *this);
      return true;
    });
  }
}

}  // namespace keelson::crypt
