#include "backends/native/entries/conf_change_json.h"

#include <nlohmann/json.hpp>

#include "backends/contract/formats/member_json.h"

namespace keelson::native {

core::ConfChange encode_change(const model::MembershipChange& change) {
  using Kind = model::MembershipChange::Kind;
  core::ConfChange out;
  out.node = change.member;
  if (change.kind == Kind::kRemove) {
    out.type = core::ConfChangeType::kRemoveNode;
    return out;
  }
  if (change.kind == Kind::kAddLearner) out.type = core::ConfChangeType::kAddLearnerNode;
  if (change.kind == Kind::kUpdate) out.type = core::ConfChangeType::kUpdateNode;
  out.context = backends::change_to_json(change);
  return out;
}

namespace {
std::vector<std::string> strings(const nlohmann::json& json, const char* key) {
  std::vector<std::string> out;
  if (!json.contains(key) || !json[key].is_array()) return out;
  for (const nlohmann::json& item : json[key]) {
    if (item.is_string()) out.push_back(item.get<std::string>());
  }
  return out;
}

bool flag(const nlohmann::json& json, const char* key) {
  return json.contains(key) && json[key].is_boolean() && json[key].get<bool>();
}
}  // namespace

bool decode_change(const core::ConfChange& change, model::MembershipChange& out) {
  using Kind = model::MembershipChange::Kind;
  out = {};
  out.member = change.node;
  if (change.type == core::ConfChangeType::kRemoveNode) {
    out.kind = Kind::kRemove;
    return true;
  }
  nlohmann::json json = nlohmann::json::parse(change.context, nullptr, false);
  if (!json.is_object() || !json.contains("id") || !json["id"].is_number_unsigned()) return false;
  if (json["id"].get<uint64_t>() != change.node.value()) return false;
  out.peer_urls = strings(json, "peerURLs");
  out.client_urls = strings(json, "clientURLs");
  if (json.contains("name") && json["name"].is_string()) out.name = json["name"].get<std::string>();
  switch (change.type) {
    case core::ConfChangeType::kAddNode:
      out.kind = flag(json, "isPromote") ? Kind::kPromote : Kind::kAdd;
      return true;
    case core::ConfChangeType::kAddLearnerNode:
      out.kind = Kind::kAddLearner;
      return true;
    case core::ConfChangeType::kUpdateNode:
      out.kind = Kind::kUpdate;
      return true;
    case core::ConfChangeType::kRemoveNode:
      break;
  }
  return false;
}

}  // namespace keelson::native
