#include "backends/transfer/history/row.h"

#include "api/base/shell.h"
#include "api/base/utf8.h"
#include "api/kubernetes/objects/object_key.h"
#include "backends/transfer/history/object_names.h"

namespace keelson::history {

std::string_view name_of(ChangeKind kind) {
  constexpr std::string_view kNames[] = {"created", "changed", "deleted"};
  return kNames[static_cast<size_t>(kind)];
}

std::string undo_command(const Row& row, const CommandContext& context) {
  const std::string& root = context.root;
  const bool is_safe_to_paste = base::printable(row.key) == row.key;
  if (row.revision_before == 0 || !is_safe_to_paste) return "";
  const std::string to_revision =
      " --to-revision=" + std::to_string(row.revision_before) + context.flags;
  const std::optional<kubernetes::ObjectKey> object = kubernetes::parse_object_key(row.key, root);
  if (!object) {
    if (row.kind == ChangeKind::kCreated) return "";
    return "keelson restore" + base::shell_flag("only-key", row.key) + to_revision;
  }
  if (object->directory == kubernetes::kLeases) return "";
  // Deleting it would also delete the dependents that had outlived it.
  if (row.is_back) return "";
  // That honours finalizers, and lets kubelets stop their pods.
  if (row.kind == ChangeKind::kCreated) return "kubectl delete " + object_arguments(*object);
  std::string out = "keelson undo " + object_arguments(*object) + to_revision;
  if (object->root != root) out += base::shell_flag("etcd-prefix", object->root);
  return out;
}

}  // namespace keelson::history
