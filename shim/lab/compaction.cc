#include "shim/lab/compaction.h"

#include <memory>
#include <string>
#include <utility>

#include "shim/lab/rule.h"

namespace keelson::lab {
namespace {

model::Command server_command(const model::Store& store, std::string storage) {
  model::Command command;
  command.storage = std::make_unique<std::string>(std::move(storage));
  if (store.auth_required())
    command.caller = {.user = model::kRootUser, .auth_revision = model::kAnyAuthRevision};
  return command;
}

void compact_at(model::Store& store, Revision revision, base::Done<model::Error> done) {
  model::Command command = server_command(store, "");
  command.body = model::CompactionRequest{.revision = revision};
  store.propose(std::move(command), [done = std::move(done)](const model::Reply& reply) mutable {
    const bool was_overtaken = reply.error == model::Error::kCompacted;
    std::move(done)(was_overtaken ? model::Error::kNone : reply.error);
  });
}

}  // namespace

void compact_all_history(model::Store& store, base::Done<model::Error> done) {
  const Revision revision = store.published_revision() + 1;
  model::Command put = server_command(store, std::to_string(revision));
  put.body = model::PutRequest{.key = kCompactRevisionKey, .value = *put.storage};
  store.propose(std::move(put),
                [&store, revision, done = std::move(done)](const model::Reply& reply) mutable {
                  if (reply.error != model::Error::kNone) return std::move(done)(reply.error);
                  compact_at(store, revision, std::move(done));
                });
}

}  // namespace keelson::lab
