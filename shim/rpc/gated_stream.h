// Applies a method's access rule to each message of a stream: while the stream is open, its token
// may expire or auth may be enabled.
#pragma once

#include <memory>

#include "shim/rpc/request_gate.h"
#include "shim/transport/service.h"

namespace keelson::rpc {

// Messages that wait for RequestGate::resolve() reach `handler` on the `auth` thread. It still gets
// one call at a time, in order, and none after on_end().
std::unique_ptr<transport::StreamHandler> gated_stream(
    const RequestGate& gate, transport::CallPtr call,
    std::unique_ptr<transport::StreamHandler> handler);

}  // namespace keelson::rpc
