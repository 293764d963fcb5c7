// Space reports of a real engine, compared with figures that are counted another way.
#include "shim/diagnostics/space_scan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <nlohmann/json.hpp>
#include <random>

#include "api/base/utf8.h"
#include "api/kubernetes/keys.h"
#include "tests/backends/state/engine/engine_support.h"
#include "tests/support/seed.h"
#include "tests/support/status.h"

namespace keelson::diagnostics {
namespace {

using testing::ElementsAre;
using testing::FieldsAre;

SpaceReport report_of(const engine::Driver& store, SpaceLimits limits = {}) {
  return scan_space(*store.engine.checkpoint(), absl::OkStatus, limits).value();
}

std::string json_of(const SpaceReport& report) {
  return nlohmann::json(report).dump();
}

template <class Group>
Usage sum_of(const std::vector<Group>& groups) {
  Usage sum;
  for (const Group& group : groups) sum += group.usage;
  return sum;
}

TEST(SpaceScan, SeparatesLiveDataFromHistory) {
  engine::Driver store;
  const std::string pod = "/registry/pods/a/p", node = "/registry/minions/n";  // 18 and 19 bytes
  store.put(pod, "1");
  store.put(pod, "22");
  store.put(pod, "333");
  store.put(node, "4444");
  store.erase(node);
  SpaceReport report = report_of(store);
  EXPECT_THAT(report.total, FieldsAre(1, 21, 4, 19 + 20 + 23 + 19, 5));
  ASSERT_EQ(report.resources.size(), 2u);
  EXPECT_EQ(report.resources[0].name, "pods");
  EXPECT_THAT(report.resources[0].namespaces,
              ElementsAre(FieldsAre("a", Usage{1, 21, 2, 39, 3}, false)));
  EXPECT_THAT(report.most_written_keys,
              ElementsAre(FieldsAre(pod, 18, "pods", "a", Usage{1, 21, 2, 39, 3}, 3),
                          FieldsAre(node, 19, "nodes", "", Usage{0, 0, 2, 42, 2}, 0)));

  store.compact(store.engine.revision());
  report = report_of(store);
  EXPECT_THAT(report.total, FieldsAre(1, 21, 0, 0, 0));
  store.settle();
  EXPECT_EQ(json_of(report_of(store)), json_of(report)) << "removing the rows changes nothing";
}

TEST(SpaceScan, IgnoresWritesAfterThePin) {
  engine::Driver store;
  for (int i = 0; i < 600; ++i) store.put("/a/" + std::to_string(i), "v");
  const std::string before = json_of(report_of(store));
  const auto pinned = store.engine.checkpoint();
  store.erase("/a/1", "/a/5");
  store.put("/a/9", "longer");
  store.put("/b/new", "v");
  store.compact(store.engine.revision());
  store.engine.work_slice(10'000);
  EXPECT_EQ(json_of(scan_space(*pinned, absl::OkStatus, {}).value()), before);
}

// Every version of every key, with the size of its value; -1 for a deletion.
using Versions = std::map<std::string, std::vector<std::pair<Revision, int64_t>>>;

Usage expected_usage(const Versions::value_type& key, Revision compacted) {
  const auto& [name, versions] = key;
  Usage out;
  for (size_t i = 0; i < versions.size(); ++i) {
    const auto [revision, size] = versions[i];
    const bool last = i + 1 == versions.size();
    if (revision <= compacted && (size < 0 || (!last && versions[i + 1].first <= compacted)))
      continue;
    const int64_t bytes = std::ssize(name) + std::max<int64_t>(size, 0);
    const int64_t writes = revision > compacted ? 1 : 0;
    out += last && size >= 0 ? Usage{1, bytes, 0, 0, writes} : Usage{0, 0, 1, bytes, writes};
  }
  return out;
}

// The segments make groups that enclose and interrupt each other.
Versions write_randomly(engine::Driver& store, std::mt19937_64& random) {
  const std::vector<std::string> segments = {"/registry", "/kubernetes.io", "/pods", "/a",
                                             "/a.io",     "/a-b",           "/",     "b"};
  Versions all;
  for (int i = 0; i < 3000; ++i) {
    std::string key = segments[random() % 4];
    for (uint64_t depth = random() % 4; depth > 0; --depth) key += segments[random() % 8];
    auto& versions = all[key];
    const bool erase = !versions.empty() && versions.back().second >= 0 && random() % 4 == 0;
    const int64_t size = erase ? -1 : static_cast<int64_t>(random() % 50);
    const auto applied = erase ? store.erase(key) : store.put(key, std::string(size, 'v'));
    versions.emplace_back(applied.revision, size);
  }
  return all;
}

TEST(SpaceScan, AgreesWithACountOfEveryVersion) {
  std::mt19937_64 random(tests::run_seed());
  engine::Driver store;
  const Versions all = write_randomly(store, random);
  const auto compacted = static_cast<Revision>(2 + random() % 3000);
  store.compact(compacted);
  if (random() % 2 == 0) store.settle();
  std::map<std::pair<std::string, std::string>, Usage> expected, found;
  for (const auto& key : all) {
    const kubernetes::KeyPath path = kubernetes::split_key(key.first);
    const Usage usage = expected_usage(key, compacted);
    if (usage != Usage())
      expected[{kubernetes::resource_name(path.resource), base::printable(path.name_space)}] +=
          usage;
  }
  const SpaceReport full = report_of(store, {1000, 1000, 1000});
  for (const ResourceUsage& resource : full.resources) {
    for (const NamespaceUsage& each : resource.namespaces)
      EXPECT_TRUE(found.emplace(std::pair(resource.name, each.name), each.usage).second);
  }
  EXPECT_EQ(found, expected);

  const SpaceReport brief = report_of(store, {3, 1, 2});
  EXPECT_EQ(brief.total, full.total);
  EXPECT_LE(brief.resources.size(), 4u);
  EXPECT_TRUE(brief.resources.back().remainder);
  EXPECT_EQ(sum_of(brief.resources), full.total);
  EXPECT_EQ(sum_of(brief.namespaces), full.total);
  EXPECT_EQ(sum_of(brief.resources[0].namespaces), brief.resources[0].usage);
  EXPECT_EQ(brief.largest_keys[1].key, full.largest_keys[1].key);
}

TEST(SpaceScan, FindsLargeGroupsAmongManySmallOnes) {
  engine::Driver store;
  for (size_t i = 0; i < kMaxCountedNamespaces + 10; ++i)
    store.put("/registry/pods/" + std::to_string(i) + "/p", "");
  for (int i = 0; i < 5000; ++i) store.put("/junk" + std::to_string(i) + "/k", "");
  store.put("/registry/pods/zz/p", std::string(100, 'v'));
  store.put("/zz/k", std::string(100, 'v'));
  const SpaceReport report = report_of(store, {2, 2, 2});
  ASSERT_EQ(report.resources.size(), 3u);
  EXPECT_EQ(report.resources[0].namespaces[0].name, "zz");
  EXPECT_EQ(report.resources[1].name, "/zz/");
  EXPECT_EQ(report.resources[2].usage.keys, 5000);
  EXPECT_EQ(sum_of(report.namespaces), report.total);
}

TEST(SpaceScan, StopsWhenInterrupted) {
  engine::Driver store;
  for (int i = 0; i < 5000; ++i) store.put("one key", "v");
  const auto interrupt = [] { return absl::AbortedError("stop"); };
  EXPECT_EQ(error_message(scan_space(*store.engine.checkpoint(), interrupt, {})), "stop");
}

TEST(SpaceReport, KeepsBinaryKeysButNoValuesInJson) {
  engine::Driver store;
  const std::string binary("/\xff/\0/\n", 6), long_key(5000, 'k');
  store.put(binary, "the-value");
  store.put(long_key, "the-value");
  const std::string json = json_of(report_of(store));
  EXPECT_THAT(json, testing::Not(testing::HasSubstr("the-value")));
  const absl::StatusOr<SpaceReport> parsed = parse_space_report(json);
  ASSERT_OK(parsed);
  EXPECT_EQ(json_of(*parsed), json);
  EXPECT_EQ(parsed->largest_keys[0].key, long_key.substr(0, kMaxReportedKey));
  EXPECT_EQ(parsed->largest_keys[0].key_size, 5000);
  EXPECT_EQ(parsed->largest_keys[1].key, binary);
  for (const char* bad : {"", "[]", "{}", R"({"revision":"x"})"})
    EXPECT_TRUE(absl::IsInvalidArgument(parse_space_report(bad).status())) << bad;
}

}  // namespace
}  // namespace keelson::diagnostics
