#include "backends/sql/tables/batch.h"

#include <array>

#include "api/base/bytes.h"
#include "api/base/wire.h"

namespace keelson::sql {

namespace wire = base::wire;

namespace {
constexpr uint32_t kCommand = 1, kEncrypted = 2;
}

void append_command(std::string_view command, std::string& commands) {
  wire::append_message(commands, kCommand, command);
}

bool split_commands(std::string_view commands, int64_t entries,
                    std::vector<std::string_view>& out) {
  out.clear();
  wire::Reader reader(commands);
  while (reader.next()) {
    if (reader.field() != kCommand) return false;
    out.push_back(reader.bytes());
  }
  return reader.ok() && static_cast<int64_t>(out.size()) == entries;
}

std::string encrypted_commands(std::string_view envelope) {
  std::string out;
  wire::append_message(out, kEncrypted, envelope);
  return out;
}

std::string_view envelope_of(std::string_view commands) {
  wire::Reader reader(commands);
  return reader.next() && reader.field() == kEncrypted ? reader.bytes() : std::string_view();
}

crypt::DataContext context_of(const BatchId& id) {
  return {crypt::DataContext::Kind::kBatch, static_cast<uint64_t>(id.instance),
          static_cast<uint64_t>(id.counter)};
}

std::string chain_hash(base::Digests& digests, std::string_view before, const BatchId& id,
                       uint64_t first_index, std::string_view commands) {
  std::array<char, 24> numbers;
  base::store_be64(numbers.data(), static_cast<uint64_t>(id.instance));
  base::store_be64(numbers.data() + 8, static_cast<uint64_t>(id.counter));
  base::store_be64(numbers.data() + 16, first_index);
  std::unique_ptr<base::Sha256> sum = digests.sha256();
  sum->update(before);
  sum->update({numbers.data(), numbers.size()});
  sum->update(commands);
  std::array<char, 32> hash = sum->finish();
  return std::string(hash.data(), hash.size());
}

}  // namespace keelson::sql
