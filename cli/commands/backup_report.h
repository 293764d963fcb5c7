// The output of `keelson backup`, as text or JSON. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/model/backup.h"
#include "cli/restore/inventory.h"
#include "cli/restore/verify.h"

namespace keelson::cli {

// The ID of the cluster that wrote a timeline, as etcdctl prints it.
std::string cluster_text(const std::string& timeline);

struct ListedTimeline {
  const backup::Timeline& timeline;
  backup::Inventory inventory;
};
std::string backup_list_table(const std::vector<ListedTimeline>& timelines);
std::string backup_list_json(const std::vector<ListedTimeline>& timelines);

std::string format_backup(const model::FullBackup& backup, const std::string& url, bool json);
std::string format_verification(const backup::Verification& result, bool json);

}  // namespace keelson::cli
