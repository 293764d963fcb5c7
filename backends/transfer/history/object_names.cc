#include "backends/transfer/history/object_names.h"

#include <optional>

#include "api/base/shell.h"
#include "api/base/utf8.h"

namespace keelson::history {

std::string describe_key(std::string_view key, std::string_view root) {
  const std::optional<kubernetes::ObjectKey> object = kubernetes::parse_object_key(key, root);
  return object && object->root == root ? object->describe() : base::printable(key);
}

std::string namespace_flag(std::string_view name_space) {
  return name_space.empty() ? "" : " -n " + base::shell_word(name_space);
}

std::string object_arguments(const kubernetes::ObjectKey& object) {
  return base::shell_word(object.type_and_name()) + namespace_flag(object.name_space);
}

}  // namespace keelson::history
