// Request heads and bodies for fuzz_gateway, plain and in WebSocket frames.
#include <string>
#include <string_view>
#include <utility>

#include "shim/gateway/routes.h"
#include "tests/fuzz/seeds/seeds.h"

namespace keelson::fuzz {

void gateway_seeds(const Sink& sink) {
  const std::pair<std::string_view, std::string> requests[] = {
      {"/kv/range", R"({"key":"YQ","rangeEnd":"-_8=","limit":1e2,"sort_order":"DESCEND"})"},
      {"/kv/range", R"({"revision":-1,"keys_only":true,"x":{"y":[1.5,"\"}"]},"key":null})"},
      {"/kv/put", R"({"key":"a b"}{"lease":1,"lease":2}{"key":[]}{"key":{}}{x}[])"},
      {"/kv/put", "{\"x\":" + std::string(10000, '[')},
      {"/kv/put", "{\"x" + std::string(17000, 'x')},
      {"/kv/txn", R"({"compare":[{"version":"0"},{}],"success":[{"request_txn":{}}]})"},
      {"/kv/txn", R"({"compare":[{"version":1,"value":""}]}{"success":{}})"},
      {"/watch", R"({"create_request":{"filters":["NOPUT",7,"x"]}} {"cancel_request":{}})"},
      {"/cluster/member/update", R"({"ID":18446744073709551615,"peerURLs":["\u00e9\n",""]})"},
  };
  char index = 0;
  for (const gateway::Route& route : gateway::all_routes()) {
    for (const auto& [path, json] : requests) {
      if (path != route.path) continue;
      sink("fuzz_gateway", std::string{index, 16} + json);
      if (json.size() > 125) continue;
      // As a ping and as a text frame, with masks of zeros.
      const std::string frame =
          std::string{static_cast<char>(0x80 | json.size()), 0, 0, 0, 0} + json;
      sink("fuzz_gateway",
           std::string{static_cast<char>(0x80 | index), 16} + '\x89' + frame + '\x81' + frame);
    }
    ++index;
  }
  const std::string upgrade =
      "GET\nconnection:Upgrade\nupgrade:websocket\nsec-websocket-version:13\n"
      "sec-websocket-key:dGhlIHNhbXBsZSBub25jZQ==\n";
  const std::string heads[] = {
      upgrade + "sec-websocket-protocol:Bearer, t",
      upgrade + "cookie:a=b; token=\"t\"\ncontent-length:1",
      "POST\nauthorization:t\ngrpc-metadata-a:b\ngrpc-metadata-a-bin:YQ\ngrpc-timeout:99999999H",
      "POST\ngrpc-metadata-a-bin:!", "POST"};
  for (char code = 0; code < 16; ++code)
    sink("fuzz_gateway", std::string{code, '\xff'} + heads[code % std::size(heads)]);
}

}  // namespace keelson::fuzz
