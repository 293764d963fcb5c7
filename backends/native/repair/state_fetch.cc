#include "backends/native/repair/state_fetch.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <tuple>

#include "api/base/check.h"
#include "api/base/status.h"

namespace keelson::native {

namespace {
// The peer measures its whole state before it sends the first byte.
constexpr base::Duration kFirstByteTimeout = std::chrono::seconds(30);

std::string refusals(const std::vector<PeerUrls>& peers,
                     const node::Network::DiskReports& reports) {
  std::string text;
  for (size_t i = 0; i < peers.size(); ++i) {
    if (peers[i].empty()) continue;
    text += "; " + peers[i].front() + ": " +
            (reports[i].ok() ? "damaged or starting" : base::error_text(reports[i].status()));
  }
  return text;
}
}  // namespace

std::optional<size_t> choose_source(const node::Network::DiskReports& reports,
                                    const std::map<MemberId, uint64_t>& last_tried) {
  std::optional<std::tuple<uint64_t, bool, size_t>> best;
  for (size_t i = 0; i < reports.size(); ++i) {
    if (!reports[i].ok() || !reports[i]->intact) continue;
    const auto tried = last_tried.find(reports[i]->member);
    const std::tuple rank(tried == last_tried.end() ? 0 : tried->second, reports[i]->leads, i);
    best = std::min(best.value_or(rank), rank);
  }
  if (!best) return std::nullopt;
  return std::get<2>(*best);
}

// After a full disk it still takes the rest. The damaged file may be given up for its space only
// once the peer has proved that it can read every value.
class StateFetch::Incoming final : public node::IncomingSnapshot {
 public:
  Incoming(StateFetch& fetch, uint64_t attempt, core::Message message)
      : fetch_(fetch), attempt_(attempt) {
    ReceivingParts parts = fetch.parts_;
    parts.on_disk_full = [this] { no_room_ = true; };
    file_.emplace(parts, std::move(message), [](const core::Message&) {});
  }
  ~Incoming() override {
    file_.reset();
    fetch_.end(attempt_, Phase::kFailed, absl::AbortedError("the transfer broke off"));
  }

  bool write(std::string_view chunk) override {
    bytes_ += chunk.size();
    if (file_ && file_->write(chunk)) return true;
    file_.reset();
    return no_room_;
  }
  void finish(base::Done<absl::Status> done) override {
    absl::Status status = absl::ResourceExhaustedError("the disk has no room for the state");
    if (file_) file_->finish([&](absl::Status result) { status = std::move(result); });
    file_.reset();
    fetch_.received_bytes_ = bytes_;
    const Phase phase = status.ok() ? Phase::kFetched : no_room_ ? Phase::kNoRoom : Phase::kFailed;
    if (!fetch_.end(attempt_, phase, status) && status.ok())
      status = absl::CancelledError("this member no longer needs the state");
    std::move(done)(status);
  }

 private:
  StateFetch& fetch_;
  const uint64_t attempt_;
  uint64_t bytes_ = 0;
  bool no_room_ = false;
  std::optional<ReceivedSnapshot> file_;
};

void StateFetch::reset() {
  const base::Lock lock(mutex_);
  ++attempt_;
  phase_ = Phase::kIdle;
}

void StateFetch::search(node::Network& network, std::vector<PeerUrls> peers) {
  base::Lock lock(mutex_);
  const uint64_t attempt = ++attempt_;
  phase_ = Phase::kSearching;
  lock.unlock();
  network.ask_about_disks(peers, [this, attempt, peers](const node::Network::DiskReports& reports) {
    choose(attempt, peers, reports);
  });
}

void StateFetch::choose(uint64_t attempt, const std::vector<PeerUrls>& peers,
                        const node::Network::DiskReports& reports) {
  const base::Lock lock(mutex_);
  if (attempt != attempt_) return;
  const std::optional<size_t> chosen = choose_source(reports, last_tried_);
  if (!chosen) {
    phase_ = Phase::kNoPeer;
    error_ = absl::UnavailableError("no peer can send its state" + refusals(peers, reports));
    return;
  }
  phase_ = Phase::kFound;
  error_ = absl::OkStatus();
  source_ = reports[*chosen]->member;
  source_urls_ = peers[*chosen];
  last_tried_[source_] = attempt;
}

void StateFetch::request(node::Network& network, Index at_least) {
  base::Lock lock(mutex_);
  KEELSON_CHECK(phase_ == Phase::kFound, "a peer has been found");
  phase_ = Phase::kRequested;
  deadline_ = parts_.system.clock.now() + kFirstByteTimeout;
  at_least_ = at_least;
  const uint64_t attempt = attempt_;
  const PeerUrls urls = source_urls_;
  lock.unlock();
  network.ask_for_state(urls, at_least, [this, attempt](absl::Status status) {
    if (!status.ok()) end(attempt, Phase::kFailed, std::move(status));
  });
}

std::unique_ptr<node::IncomingSnapshot> StateFetch::on_snapshot(core::Message message) {
  base::Lock lock(mutex_);
  if (phase_ != Phase::kRequested || message.from != source_ || message.snapshot->index < at_least_)
    return nullptr;
  phase_ = Phase::kReceiving;
  snapshot_ = *message.snapshot;
  const uint64_t attempt = attempt_;
  lock.unlock();
  return std::make_unique<Incoming>(*this, attempt, std::move(message));
}

bool StateFetch::end(uint64_t attempt, Phase phase, absl::Status error) {
  const base::Lock lock(mutex_);
  if (attempt != attempt_ || (phase_ != Phase::kRequested && phase_ != Phase::kReceiving))
    return false;
  phase_ = phase;
  error_ = std::move(error);
  return true;
}

StateFetch::Phase StateFetch::phase() {
  const base::Lock lock(mutex_);
  if (phase_ == Phase::kRequested && parts_.system.clock.now() >= deadline_) {
    phase_ = Phase::kFailed;
    error_ = absl::DeadlineExceededError("the peer has sent nothing");
  }
  return phase_;
}

// With encryption, the rows grow, and the received file is freed a little later than it is read.
bool StateFetch::would_fit(uint64_t freed) const {
  const uint64_t bytes =
      received_bytes_ + (parts_.encryption.keys()->encrypts() ? received_bytes_ / 8 : 0);
  const absl::StatusOr<uint64_t> free =
      parts_.system.files.free_bytes(parts_.directory.snapshots());
  return free.ok() && *free + freed >= bytes + (bytes > kSyncEvery ? kRoomToLeave : 0);
}

MemberId StateFetch::source() const {
  const base::Lock lock(mutex_);
  return source_;
}

PeerUrls StateFetch::source_urls() const {
  const base::Lock lock(mutex_);
  return source_urls_;
}

core::Snapshot StateFetch::fetched() const {
  const base::Lock lock(mutex_);
  return snapshot_;
}

absl::Status StateFetch::error() const {
  const base::Lock lock(mutex_);
  return error_;
}

}  // namespace keelson::native
