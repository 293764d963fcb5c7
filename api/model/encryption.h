// Encryption at rest as an operator sees it: which keys protect how much of what is stored.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/base/done.h"
#include "api/base/ids.h"

namespace keelson::model {

struct EncryptionReport {
  // Values are sealed with keys that are derived from a seed, and a seed is wrapped by a key of the
  // configuration.
  struct Seed {
    uint64_t id = 0;
    std::string key;
    int64_t made_ms = 0;  // since the Unix epoch
    bool writes = false;  // new values are sealed with it
    int64_t values = 0, bytes = 0;
  };
  std::vector<Seed> seeds;
  int64_t plain_values = 0, plain_bytes = 0;
  int64_t exposed_values = 0;  // those of plain_values that should be encrypted
  // What was saved last, and counted: all revisions up to this one that are not compacted.
  Revision revision = 0;
  // All that is stored, logs included, is as the configuration says.
  bool conforms = false;
  std::string complaint;  // why the file is not fully in force, and any KMS outage
};

struct EncryptionReply {
  std::string refusal;  // "" or why there is no report, a sentence
  EncryptionReport report;
};

// Thread-safe. Answers come from a thread of its own.
class Encryption {
 public:
  virtual ~Encryption() = default;
  // Reads and opens all values of the last checkpoint: one that does not open is the refusal.
  virtual void report(base::Done<EncryptionReply> done) = 0;
  // Refuses unless a restart with the configuration file as it is now would read everything. The
  // report counts the writes in the log too.
  virtual void verify(base::Done<EncryptionReply> done) = 0;
  // Every value gets another seed: new ones from now on, those that are stored in the background.
  // "" or why not.
  virtual void rotate(base::Done<std::string> done) = 0;
};

}  // namespace keelson::model
