// Where a checkpoint goes that nobody keeps a file of.
#pragma once

#include <cstdint>
#include <string_view>

namespace keelson::backends {

// Takes a database file from its first byte to its last, all on one thread.
class CheckpointTaker {
 public:
  virtual ~CheckpointTaker() = default;
  // Asked now and then while the file is measured; false ends the work.
  virtual bool wanted() = 0;
  // Called once, before the first byte: what all of them come to.
  virtual void begin(uint64_t size) = 0;
  // Some more bytes. May wait for whoever reads them; false ends the work.
  virtual bool take(std::string_view bytes) = 0;
};

}  // namespace keelson::backends
