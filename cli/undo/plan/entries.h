// The names of backends/transfer/history/entry.h, which all plans are made of.
#pragma once

#include "backends/transfer/history/entry.h"

namespace keelson::undo {

using history::Entries;
using history::Entry;
using history::Identity;
using history::Readability;
using history::ValueReader;

// What is known of the entry's object. Of one that is opaque or plain data, nothing: it has no
// owners, finalizers, volume or addresses.
inline const kubernetes::Object& known_of(const Entry& entry) {
  static const kubernetes::Object kNothing{};
  return entry.object != nullptr ? *entry.object : kNothing;
}

}  // namespace keelson::undo
