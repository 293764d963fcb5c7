#include "shim/transport/io/names.h"

#include <utility>

namespace keelson::transport {

SocketAddress numeric_address(const std::string& ip) {
  const auto found = base::look_up_host(ip, 0, base::HostForm::kNumber);
  return found.ok() ? found->front() : SocketAddress();
}

void Names::find(const std::string& host, uint16_t port, Found found) {
  const auto numeric = base::look_up_host(host, port, base::HostForm::kNumber);
  if (numeric.ok()) return found(numeric);
  std::lock_guard lock(mutex_);
  Lookup& lookup = lookups_[{host, port}];
  lookup.waiting.push_back(std::move(found));
  if (lookup.waiting.size() > 1) return;
  lookup.thread.reset();  // of an earlier one, which needs the mutex no more
  lookup.thread = threads_.start("names", [this, host, port, &lookup] { run(host, port, lookup); });
}

void Names::run(const std::string& host, uint16_t port, Lookup& lookup) {
  const auto addresses = base::look_up_host(host, port);
  std::vector<Found> waiting;
  {
    std::lock_guard lock(mutex_);
    waiting.swap(lookup.waiting);
  }
  for (const Found& found : waiting) found(addresses);
}

}  // namespace keelson::transport
