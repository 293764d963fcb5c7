#include "backends/crypt/envelope/envelope.h"

#include "api/base/bytes.h"
#include "backends/crypt/envelope/ciphers.h"

namespace keelson::crypt {
namespace {

constexpr char kFormat = 1;
constexpr size_t kInfo = 32, kHead = 1 + 8;

// What is authenticated beside the text: all that tells where it belongs, and the envelope's head.
std::string bound(std::string_view head, const Place& place) {
  char numbers[17];
  numbers[0] = static_cast<char>(place.kind);
  base::store_be64(numbers + 1, place.first);
  base::store_be64(numbers + 9, place.second);
  std::string out;
  out.reserve(head.size() + sizeof numbers + place.key.size());
  return out.append(head).append(numbers, sizeof numbers).append(place.key);
}

}  // namespace

void seal(SeedId id, const Secret& seed, const Place& place, std::string_view plain,
          std::string& out) {
  char front[kHead + kInfo + kGcmNonce] = {kFormat};
  base::store_be64(front + 1, id.value());
  random_nonce(front + kHead, kInfo + kGcmNonce);
  const std::string_view head(front, kHead), info(front + kHead, kInfo),
      nonce(front + kHead + kInfo, kGcmNonce);
  char key[kDerived];
  derive(seed.view(), info, key);
  out.reserve(out.size() + kEnvelopeBytes + plain.size());
  out.append(front, sizeof front);
  seal_gcm({key, sizeof key}, nonce, bound(head, place), plain, out);
  wipe(key, sizeof key);
}

SeedId seed_of(std::string_view sealed) {
  if (sealed.size() < kEnvelopeBytes || sealed[0] != kFormat) return SeedId();
  return SeedId(base::load_be64(sealed.data() + 1));
}

bool open(const Secret& seed, const Place& place, std::string_view sealed, std::string& out) {
  out.clear();
  if (seed_of(sealed) == SeedId()) return false;
  const std::string_view head = sealed.substr(0, kHead), info = sealed.substr(kHead, kInfo),
                         nonce = sealed.substr(kHead + kInfo, kGcmNonce);
  char key[kDerived];
  derive(seed.view(), info, key);
  const bool opened = open_gcm({key, sizeof key}, nonce, bound(head, place),
                               sealed.substr(kHead + kInfo + kGcmNonce), out);
  wipe(key, sizeof key);
  return opened;
}

}  // namespace keelson::crypt
