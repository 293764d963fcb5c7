// Asks other servers from the io loops.
#pragma once

#include <memory>
#include <vector>

#include "shim/transport/client/dial.h"

namespace keelson::transport {

// The loops and `names` outlive it. Requests to one server share a loop, for the sake of the
// connections that are used again.
class LoopHttpClient final : public base::HttpClient {
 public:
  LoopHttpClient(const std::vector<std::unique_ptr<IoLoop>>& loops, Names& names,
                 const std::shared_ptr<ClientTlsContext>& tls, const HttpClientOptions& options);
  ~LoopHttpClient() override;
  void open(base::HttpAsk ask, const MakeReceiver& make) override;

 private:
  std::vector<std::shared_ptr<ClientPool>> pools_;  // one for each loop
};

}  // namespace keelson::transport
