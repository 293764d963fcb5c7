// HPACK's code for strings (RFC 7541, 5.2 and appendix B), decoding. Pure.
#pragma once

#include <string>
#include <string_view>

namespace keelson::transport {

// Puts the text into `out`. False: it holds the end-of-string symbol, or its padding is too long or
// not the beginning of that symbol.
bool huffman_decode(std::string_view code, std::string& out);

}  // namespace keelson::transport
