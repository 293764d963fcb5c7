#include "shim/http/encoding.h"

#include <zlib.h>

#include <algorithm>

#include "api/base/check.h"
#include "api/base/text.h"

namespace keelson::http {

namespace {

// The weight of "gzip;q=0.5": 0 for one that cannot be read.
double weight_of(std::string_view parameters) {
  for (const std::string_view piece : base::split(parameters, ';')) {
    const std::string_view parameter = base::trim(piece);
    if (parameter.starts_with("q=") || parameter.starts_with("Q="))
      return base::parse_number<double>(parameter.substr(2)).value_or(0);
  }
  return 1;
}

// The largest weight of a coding, "*" being any; below 0 when it is not mentioned.
double weight_of(std::string_view list, std::string_view coding) {
  double most = -1;
  for (const std::string_view item : base::split(list, ',')) {
    const auto [name, parameters] = base::cut(item, ';');
    if (base::trim(name) == "*" || base::equal_ignoring_case(base::trim(name), coding))
      most = std::max(most, weight_of(parameters));
  }
  return most;
}

}  // namespace

bool prefers_gzip(std::string_view accept_encoding) {
  const double weight = weight_of(accept_encoding, "gzip");
  return weight > 0 && weight > weight_of(accept_encoding, "identity");
}

std::string gzip(std::string_view text) {
  constexpr int kGzip = 16, kMemory = 8;
  z_stream stream{};
  int status = deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, MAX_WBITS + kGzip, kMemory,
                            Z_DEFAULT_STRATEGY);
  KEELSON_CHECK(status == Z_OK, "out of memory");
  std::string out(deflateBound(&stream, text.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(text.data()));
  stream.avail_in = static_cast<uInt>(text.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  status = deflate(&stream, Z_FINISH);
  KEELSON_CHECK(status == Z_STREAM_END, "the bound holds the whole text");
  out.resize(stream.total_out);
  deflateEnd(&stream);
  return out;
}

}  // namespace keelson::http
