#include "backends/sql/choice/position_file.h"

#include <nlohmann/json.hpp>

#include "api/base/bytes.h"
#include "api/base/hex.h"
#include "api/base/read_small_file.h"

namespace keelson::sql {

std::string encode_position(const SavedPosition& saved) {
  const nlohmann::json json = {{"cluster_id", saved.memory.cluster.value()},
                               {"home", saved.memory.home},
                               {"epoch", saved.memory.takeover.epoch},
                               {"changed_at", saved.memory.takeover.time},
                               {"rivals", saved.memory.rivals},
                               {"seq", saved.position.seq},
                               {"next_index", saved.position.next_index},
                               {"hash", base::hex_bytes(saved.position.hash)},
                               {"bumped", saved.bumped},
                               {"backend", saved.backend},
                               {"client_urls", saved.client_urls},
                               {"saved_at", saved.saved_at}};
  return json.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace) + "\n";
}

absl::StatusOr<SavedPosition> decode_position(std::string_view text) {
  absl::Status malformed = absl::DataLossError("the file is malformed");
  SavedPosition saved;
  std::string hash;
  try {
    const nlohmann::json json = nlohmann::json::parse(text);
    saved.memory.cluster = ClusterId(json.at("cluster_id").get<uint64_t>());
    json.at("home").get_to(saved.memory.home);
    json.at("epoch").get_to(saved.memory.takeover.epoch);
    json.at("changed_at").get_to(saved.memory.takeover.time);
    json.at("rivals").get_to(saved.memory.rivals);
    json.at("seq").get_to(saved.position.seq);
    json.at("next_index").get_to(saved.position.next_index);
    json.at("hash").get_to(hash);
    json.at("bumped").get_to(saved.bumped);
    saved.backend = json.value("backend", "");
    saved.client_urls = json.value("client_urls", std::vector<std::string>());
    saved.saved_at = json.value("saved_at", int64_t{0});
  } catch (const nlohmann::json::exception&) {
    return malformed;
  }
  if (hash.size() != 2 * saved.position.hash.size() ||
      hash.find_first_not_of("0123456789abcdef") != std::string::npos)
    return malformed;
  saved.position.hash = base::bytes_from_hex(hash);
  return saved;
}

std::string position_path(const std::string& data_dir) {
  return data_dir + "/" + std::string(kPositionFile);
}

absl::StatusOr<SavedPosition> read_position(base::FileSystem& files, const std::string& data_dir) {
  const std::string path = position_path(data_dir);
  if (!files.exists(path)) return SavedPosition();
  KEELSON_ASSIGN_OR_RETURN(const std::string text, base::read_small_file(files, path));
  return decode_position(text);
}

}  // namespace keelson::sql
