// HTTP/2's frames as bytes (RFC 9113, sections 4.1, 6 and 7). Pure.
#pragma once

#include <cstdint>

#include "api/base/bytes.h"

namespace keelson::transport::h2 {

enum FrameType : uint8_t {
  kData = 0,
  kHeaders = 1,
  kPriority = 2,
  kRstStream = 3,
  kSettings = 4,
  kPushPromise = 5,
  kPing = 6,
  kGoaway = 7,
  kWindowUpdate = 8,
  kContinuation = 9,
};

enum Flag : uint8_t {
  kEndStream = 0x1,
  kAck = 0x1,
  kEndHeaders = 0x4,
  kPadded = 0x8,
  kHasPriority = 0x20,
};

enum ErrorCode : uint32_t {
  kNoError = 0,
  kProtocolError = 1,
  kInternalError = 2,
  kFlowControlError = 3,
  kStreamClosed = 5,
  kFrameSizeError = 6,
  kRefusedStream = 7,
  kCancelled = 8,
  kCompressionError = 9,
  kEnhanceYourCalm = 11,
};

enum Setting : uint16_t {
  kHeaderTableSize = 1,
  kEnablePush = 2,
  kMaxConcurrentStreams = 3,
  kInitialWindowSize = 4,
  kMaxFrameSize = 5,
  kMaxHeaderListSize = 6,
};

// Bytes of a frame's head, and the largest payload that either side takes unless it says otherwise.
inline constexpr size_t kHeadBytes = 9, kPayloadBytes = 16384;
inline constexpr int64_t kLargestWindow = INT32_MAX, kFirstWindow = 65535;

struct FrameHead {
  uint32_t length = 0;  // of the payload
  uint8_t type = 0, flags = 0;
  int32_t id = 0;  // of the stream; 0: the connection's
};

inline FrameHead read_head(const char* in) {
  return {base::load_be32(in) >> 8, static_cast<uint8_t>(in[3]), static_cast<uint8_t>(in[4]),
          static_cast<int32_t>(base::load_be32(in + 5) & INT32_MAX)};
}

inline void write_head(char* out, const FrameHead& head) {
  base::store_be32(out, head.length << 8 | head.type);
  out[4] = static_cast<char>(head.flags);
  base::store_be32(out + 5, static_cast<uint32_t>(head.id));
}

}  // namespace keelson::transport::h2
