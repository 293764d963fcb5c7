// The database file as an attacker or a broken disk would hand it in: the reader must name the
// damage.
#include <cstdint>
#include <string>

#include "backends/storage/bbolt/format.h"
#include "backends/storage/bbolt/reader.h"
#include "tests/fuzz/valid_meta.h"
#include "tests/support/memory_file.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  keelson::tests::MemoryFile file;
  file.bytes = keelson::fuzz::with_valid_meta({reinterpret_cast<const char*>(data), size});
  (void)keelson::bbolt::Reader::newest_stamp(file);
  const auto reader = keelson::bbolt::Reader::open(file);
  if (!reader.ok()) return 0;
  for (const std::string& bucket : (*reader)->buckets()) {
    (*reader)->rows(bucket, [](auto, auto) { return true; }).IgnoreError();
    (*reader)->leaves(bucket).IgnoreError();
  }
  (*reader)->check().IgnoreError();
  (void)(*reader)->bulk_written();
  // With the name of no bucket, it reads the leaves of all.
  if ((*reader)->page_size() == keelson::bbolt::kPageSize)
    (*reader)->load_state("", {}).IgnoreError();
  return 0;
}
