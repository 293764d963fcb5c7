// The names of backends/transfer/history/entry.h, which all plans are made of.
#pragma once

#include "backends/transfer/history/entry.h"

namespace keelson::undo {

using history::Entries;
using history::Entry;
using history::Identity;
using history::Readability;
using history::ValueReader;

}  // namespace keelson::undo
