// Rules about what a peer may do how often. Pure: time is an argument.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "api/base/clock.h"
#include "shim/transport/http2/request_head.h"

namespace keelson::transport {

// Streams of one connection when the flag sets no limit. Each costs about a KiB.
inline constexpr uint32_t kMostStreams = 100'000;
// Bytes of unfinished requests of one connection. Windows are given so that no client that keeps to
// them comes here.
inline constexpr size_t kMostHeldPerConnection = 256ull << 20;
// What a connection may hold when others have filled the server's part (`most`): about what it
// costs anyway.
inline constexpr size_t kHeldInAnyCase = 64 << 10;
inline bool may_hold(size_t connection, size_t server, size_t most) {
  return connection <= kMostHeldPerConnection && (server <= most || connection <= kHeldInAnyCase);
}
// Room that is given in advance to messages longer than a stream's window: those of one connection
// together, unless it is a single one. Others wait for their turn.
inline constexpr size_t kMostAdvanced = 16 << 20;
// Headers of a request up to here are not counted among what is held; of longer lists than the
// second a connection keeps nothing for the next one.
inline constexpr size_t kShortHead = 1024, kUsualHead = 16 << 10;
// A header block that is longer ends the connection: where it ends can be known only by reading all
// of it. It holds the largest list that is taken, and that once more.
inline constexpr size_t kMostBlock = 2 * RequestHead::kMaxBytes;
// A connection tells the server of its unsent answers in steps of so many bytes, so that the io
// threads do not meet at one counter for each small one.
inline constexpr size_t kToldUnsent = 64 << 10;
// Refused requests and, in bytes, control frames that may wait to be written; a connection is read
// on below. Neither needs a window of the peer's, so only a peer that does not read makes them
// many.
inline constexpr size_t kMostRefusals = 1000, kMostWaitingBytes = 64 << 10;

// Which PINGs are too many, as grpc-go's server decides: one is a strike when it comes sooner than
// `min_time` after the one before (two hours without open streams); sending headers or data
// forgives; the third strike ends the connection. Over TLS there is no such rule: etcd serves
// https by Go's HTTP/2 server, which knows none.
class PingPolicy {
 public:
  PingPolicy(base::Duration min_time, bool tls) : min_time_(min_time), tls_(tls) {}
  // Headers or data went out.
  void on_sent(base::MonotonicTime now) {
    forgiven_ = true;
    sent_ = now;
  }
  // Would a PING that comes now be a flow-control probe: the first after an answer that has just
  // been sent? A keep-alive comes after silence.
  bool is_probe(base::MonotonicTime now) const {
    return forgiven_ && now - sent_ < std::chrono::seconds(1);
  }
  // False when the connection must end.
  bool on_ping(base::MonotonicTime now, bool streams_open) {
    const base::Duration least = streams_open ? min_time_ : base::Duration(std::chrono::hours(2));
    const bool early = seen_ && now - last_ < least;
    last_ = now;
    seen_ = true;
    if (forgiven_) {
      forgiven_ = false;
      strikes_ = 0;
      return true;
    }
    return tls_ || !early || ++strikes_ <= 2;
  }

 private:
  const base::Duration min_time_;
  const bool tls_;
  base::MonotonicTime last_, sent_;
  bool seen_ = false, forgiven_ = false;
  int strikes_ = 0;
};

// A probe that waits for its acknowledgement, and how long it may.
//
// grpc-go sends one with the first data after the last one was acknowledged, to measure the path.
// Answered at once, each costs both sides a write and a read as large as a small answer's own. From
// the acknowledgement the peer learns how much came in between, and widens its windows if that is
// two thirds of them, 64 KiB at first (grpc-go, bdp_estimator.go; no timer waits for it). So it
// goes behind the write that makes it worth sending, last, so that the data of that write do not
// cause the next probe. Other clients' probes cannot be told from keep-alives with certainty, whose
// answer somebody may wait for: these travel with the next write, whatever that holds.
class WaitingProbe {
 public:
  static constexpr char kOfGrpcGo[8] = {2, 4, 16, 16, 9, 14, 7, 7};
  static constexpr size_t kWorth = 32 << 10;

  // The payload of the PING, kept until it is acknowledged. Gives the longest time until then.
  base::Duration begin(const char* payload) {
    std::memcpy(payload_, payload, sizeof payload_);
    patient_ = std::memcmp(payload, kOfGrpcGo, sizeof payload_) == 0;
    sent_ = 0;
    return patient_ ? base::Duration(std::chrono::seconds(1)) : std::chrono::milliseconds(100);
  }
  // So many bytes are being written: is the acknowledgement to follow them?
  bool on_write(size_t bytes) {
    sent_ += bytes;
    return sent_ >= (patient_ ? kWorth : 1);
  }
  std::string_view payload() const { return {payload_, sizeof payload_}; }

 private:
  char payload_[8] = {};
  bool patient_ = false;
  size_t sent_ = 0;
};

// Work that brings nobody an answer, in units of about 100 ns. A peer may cause as much as a tenth
// of a core does, and a second's worth of it at once: 10,000 calls that are cancelled before their
// answer, 100,000 SETTINGS or PINGs, a million empty frames, and as many each second. Whoever
// causes more is read more slowly and loses nothing.
class VainWork {
 public:
  enum Units : int64_t {
    kFrame = 1,   // read and forgotten
    kReply = 10,  // a frame that is answered by one
    kCall = 100,  // one that was begun for nobody
  };

  // Gives how long the peer is not to be read now.
  base::Duration add(base::MonotonicTime now, int64_t units) {
    const int64_t ms = (now - last_).count() / 1'000'000;
    if (ms > 0) {
      left_ = std::min(kMost, left_ + ms * kEachMs);
      last_ = now;
    }
    left_ -= units;
    return left_ >= 0 ? base::Duration(0) : std::chrono::milliseconds(1 - left_ / kEachMs);
  }

 private:
  static constexpr int64_t kMost = 1'000'000, kEachMs = 1000;
  int64_t left_ = kMost;
  base::MonotonicTime last_;
};

}  // namespace keelson::transport
