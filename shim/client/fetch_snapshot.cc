#include "shim/client/fetch_snapshot.h"

#include <grpcpp/channel.h>

#include <chrono>

#include "api/proto/rpc.grpc.pb.h"
#include "shim/client/connection.h"
#include "shim/client/stream.h"

namespace keelson::client {

absl::Status fetch_snapshot(const Target& target, base::File& file) {
  // A server may have to write the whole snapshot before it sends the first byte.
  const base::Duration timeout = std::chrono::minutes(5);
  KEELSON_ASSIGN_OR_RETURN(const auto connection, Connection::open(target, timeout));
  uint64_t size = 0;
  absl::Status error;
  const auto append = [&](const etcdserverpb::SnapshotResponse& response) {
    error = file.write_at(size, response.blob());
    size += response.blob().size();
    return error.ok();
  };
  etcdserverpb::Maintenance::Stub stub(connection->channel());
  const etcdserverpb::SnapshotRequest request;
  const absl::Status status = connection->call_without_deadline([&](grpc::ClientContext* context) {
    StreamRunner runner(context, timeout);
    return runner.read(*stub.PrepareAsyncSnapshot(context, request, runner.queue()), append);
  });
  return error.ok() ? status : error;
}

}  // namespace keelson::client
