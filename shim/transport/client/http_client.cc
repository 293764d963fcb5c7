#include "shim/transport/client/http_client.h"

#include <functional>
#include <utility>

#include "shim/transport/http/http_exchange.h"
#include "shim/transport/io/io_loop.h"

namespace keelson::transport {

LoopHttpClient::LoopHttpClient(const std::vector<std::unique_ptr<IoLoop>>& loops, Names& names,
                               const std::shared_ptr<ClientTlsContext>& tls,
                               const HttpClientOptions& options) {
  for (const auto& loop : loops)
    pools_.push_back(std::make_shared<ClientPool>(*loop, names, tls, options));
}

LoopHttpClient::~LoopHttpClient() {
  for (const auto& pool : pools_) pool->loop().post([pool] { pool->close(); });
}

void LoopHttpClient::open(base::HttpAsk ask, const MakeReceiver& make) {
  const size_t place = std::hash<std::string>()(authority_of(ask.target)) % pools_.size();
  const std::shared_ptr<ClientPool>& pool = pools_[place];
  const auto stream = std::make_shared<HttpStream>(pool->loop());
  clean_headers(ask.request.headers);
  const size_t body_bytes = ask.request.body.size();
  if (body_bytes > 0) stream->send(base::Payload(std::exchange(ask.request.body, {})));
  if (!ask.streamed) stream->finish();
  stream->set_receiver(make(stream));
  auto dial = std::make_shared<Dial>(pool, std::move(ask), body_bytes, stream);
  pool->loop().post([dial = std::move(dial)] { dial->start(); });
}

}  // namespace keelson::transport
