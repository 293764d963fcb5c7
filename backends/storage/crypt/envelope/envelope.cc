#include "backends/storage/crypt/envelope/envelope.h"

#include "api/base/bytes.h"
#include "backends/storage/crypt/envelope/ciphers.h"

namespace keelson::crypt {
namespace {

constexpr char kFormat = 1;
constexpr size_t kInfoBytes = 32, kHeaderBytes = 1 + 8;

// The additional authenticated data: the envelope's header and the value's location.
std::string make_aad(std::string_view header, const DataContext& context) {
  char numbers[17];
  numbers[0] = static_cast<char>(context.kind);
  base::store_be64(numbers + 1, context.first);
  base::store_be64(numbers + 9, context.second);
  std::string out;
  out.reserve(header.size() + sizeof numbers + context.key.size());
  return out.append(header).append(numbers, sizeof numbers).append(context.key);
}

}  // namespace

void encrypt_envelope(SeedId id, const Secret& seed, const DataContext& context,
                      std::string_view plaintext, std::string& out) {
  char prefix[kHeaderBytes + kInfoBytes + kGcmNonceBytes] = {kFormat};
  base::store_be64(prefix + 1, id.value());
  random_nonce(prefix + kHeaderBytes, kInfoBytes + kGcmNonceBytes);
  const std::string_view header(prefix, kHeaderBytes), info(prefix + kHeaderBytes, kInfoBytes),
      nonce(prefix + kHeaderBytes + kInfoBytes, kGcmNonceBytes);
  char dek[kDekBytes];
  hkdf_expand(seed.view(), info, dek);
  out.reserve(out.size() + kEnvelopeBytes + plaintext.size());
  out.append(prefix, sizeof prefix);
  seal_gcm({dek, sizeof dek}, nonce, make_aad(header, context), plaintext, out);
  wipe(dek, sizeof dek);
}

SeedId seed_of(std::string_view envelope) {
  if (envelope.size() < kEnvelopeBytes || envelope[0] != kFormat) return SeedId();
  return SeedId(base::load_be64(envelope.data() + 1));
}

bool decrypt_envelope(const Secret& seed, const DataContext& context, std::string_view envelope,
                      std::string& out) {
  out.clear();
  if (seed_of(envelope) == SeedId()) return false;
  const std::string_view header = envelope.substr(0, kHeaderBytes),
                         info = envelope.substr(kHeaderBytes, kInfoBytes),
                         nonce = envelope.substr(kHeaderBytes + kInfoBytes, kGcmNonceBytes);
  char dek[kDekBytes];
  hkdf_expand(seed.view(), info, dek);
  const bool authentic = open_gcm({dek, sizeof dek}, nonce, make_aad(header, context),
                                  envelope.substr(kHeaderBytes + kInfoBytes + kGcmNonceBytes), out);
  wipe(dek, sizeof dek);
  return authentic;
}

}  // namespace keelson::crypt
