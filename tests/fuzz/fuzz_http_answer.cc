// Any bytes are safe as a server's answer. The first byte says how many arrive at a time, and its
// highest bit that the request was a HEAD.
#include <algorithm>
#include <cstdint>
#include <string>

#include "shim/transport/http1/http1_parser.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using keelson::transport::Http1Answer;
  using Step = keelson::transport::Http1Step;
  if (size == 0) return 0;
  std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  const size_t at_a_time = 1 + (data[0] & 0x7f);
  keelson::transport::HttpRequest request;
  request.method = data[0] < 0x80 ? "GET" : "HEAD";
  Http1Answer answer;
  answer.begin(request);
  std::string in;
  while (true) {
    std::string_view rest = in;
    const Step step = answer.next(rest);
    in.erase(0, in.size() - rest.size());
    if (step == Step::kError) return answer.error().empty() ? __builtin_trap(), 1 : 0;
    if (step == Step::kWhole) answer.begin(request);  // what follows is the next one
    if (step != Step::kNeedMore) continue;
    if (bytes.empty()) return 0;
    in.append(bytes.substr(0, at_a_time));
    bytes.remove_prefix(std::min(at_a_time, bytes.size()));
  }
}
