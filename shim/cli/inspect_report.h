// What `keelson encryption inspect` found, as text. Pure.
#pragma once

#include <string>

#include "api/base/ids.h"
#include "backends/crypt/kube/kube_scan.h"

namespace keelson::main {

// Aligned columns, and behind them a line for each group that kube-apiserver cannot read. `tried`:
// there were keys to try. Control characters of names are escaped.
std::string inspect_table(const crypt::KubeSurvey& survey, bool tried);
// One line: {"revision":N,"values":[...]}, each with resource, provider, version, key, key_id and
// count; where it was tried with opened, closed and first_closed. What is plain has the provider
// "plain", and `refused` where kube-apiserver does not take it so.
std::string inspect_json(const crypt::KubeSurvey& survey, Revision revision);

}  // namespace keelson::main
