#include "tests/backends/transfer/objects/contract.h"

#include <thread>
#include <vector>

#include "shim/os/posix_file.h"
#include "shim/os/system.h"
#include "tests/support/quiet_logger.h"

namespace keelson::objects {

Environment environment_of(Variables variables) {
  return [variables](const std::string& name) -> std::optional<std::string> {
    const auto found = variables.find(name);
    if (found == variables.end()) return std::nullopt;
    return found->second;
  };
}

std::unique_ptr<ObjectStore> open_real_store(const std::string& url, Environment environment) {
  static const auto files = os::make_posix_file_system();
  static os::SystemClock clock;
  const auto random = os::make_system_random();
  os::SystemThreads threads;
  os::OpenSslDigests digests;
  tests::QuietLogger logger;
  base::Registry metrics;
  const base::Runtime runtime{clock, threads, digests, *files, *random, logger, metrics};
  return open_store(url, runtime, std::move(environment)).value();
}

absl::StatusOr<std::string> read_all(ObjectStore& store, const std::string& path) {
  std::string content;
  KEELSON_RETURN_IF_ERROR(store.read(path, [&](std::string_view chunk) {
    EXPECT_FALSE(chunk.empty());
    content += chunk;
    return absl::OkStatus();
  }));
  return content;
}

std::string patterned_bytes(size_t size) {
  base::SeededRandom random(size);
  std::string bytes;
  while (bytes.size() < size) {
    const uint64_t word = random.next();
    bytes.append(reinterpret_cast<const char*>(&word), sizeof word);
  }
  bytes.resize(size);
  return bytes;
}

namespace {

using Code = absl::StatusCode;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr size_t kPart = 8 << 20;

TEST_P(Contract, PutsReplacesAndRemoves) {
  EXPECT_THAT(read_all(*store_, "a/b"), Fails(Code::kNotFound, "a/b"));
  for (const size_t size : {1000, 0, 3 << 20, 1}) {
    const std::string content = patterned_bytes(size);
    ASSERT_OK(store_->put("a/b", content));
    EXPECT_TRUE(read_all(*GetParam()(), "a/b").value() == content) << size;
    EXPECT_THAT(store_->list("a").value().objects, ElementsAre(ObjectInfo{"b", size}));
  }
  ASSERT_OK(store_->remove("a/b"));
  EXPECT_OK(store_->remove("a/b"));
  EXPECT_THAT(read_all(*store_, "a/b"), Fails(Code::kNotFound, "a/b"));
  EXPECT_THAT(store_->list("a").value().objects, IsEmpty());
}

TEST_P(Contract, ListsOneLevelInOrder) {
  EXPECT_THAT(store_->list("").value().folders, IsEmpty());
  for (const char* path : {"z", "a/1", "a/deep/er/2", "a-b/3", "ab", "B"}) {
    ASSERT_OK(store_->put(path, path));
  }
  const Listing root = store_->list("").value();
  EXPECT_THAT(root.objects,
              ElementsAre(ObjectInfo{"B", 1}, ObjectInfo{"ab", 2}, ObjectInfo{"z", 1}));
  EXPECT_THAT(root.folders, ElementsAre("a", "a-b"));
  const Listing below = store_->list("a").value();
  EXPECT_THAT(below.objects, ElementsAre(ObjectInfo{"1", 3}));
  EXPECT_THAT(below.folders, ElementsAre("deep"));
  EXPECT_THAT(store_->list("missing/too").value().objects, IsEmpty());
}

TEST_P(Contract, KeepsOddNames) {
  const std::string name = "a b+c%2F&<ä>=?#'\"*~:";
  ASSERT_OK(store_->put(name + "/" + name, "x"));
  EXPECT_THAT(store_->list("").value().folders, ElementsAre(name));
  EXPECT_THAT(store_->list(name).value().objects, ElementsAre(ObjectInfo{name, 1}));
  EXPECT_EQ(read_all(*store_, name + "/" + name).value(), "x");
}

TEST_P(Contract, RejectsPathsThatLeaveTheStore) {
  for (const char* path : {"", "/a", "a/", "a//b", "../a", "a/./b", "a\nb"}) {
    EXPECT_THAT(store_->put(path, "x"), Fails(Code::kInvalidArgument, "path"));
    EXPECT_THAT(store_->upload(path, 1).status(), Fails(Code::kInvalidArgument, "path"));
    EXPECT_THAT(read_all(*store_, path), Fails(Code::kInvalidArgument, "path"));
    EXPECT_THAT(store_->remove(path), Fails(Code::kInvalidArgument, "path"));
  }
  EXPECT_THAT(store_->list("..").status(), Fails(Code::kInvalidArgument, "path"));
  EXPECT_THAT(store_->abort_stale_uploads("..", {}), Fails(Code::kInvalidArgument, "path"));
}

TEST_P(Contract, ListsMoreThanOnePageWrittenByFourThreads) {
  std::vector<ObjectInfo> expected;
  for (int i = 0; i < 1005; ++i) expected.push_back({"n +" + std::to_string(1000 + i), 1});
  std::vector<std::thread> writers;
  for (size_t first = 0; first < 4; ++first) {
    writers.emplace_back([&, first] {
      for (size_t i = first; i < expected.size(); i += 4) {
        ASSERT_OK(store_->put("many/" + expected[i].name, "x"));
      }
    });
  }
  for (std::thread& writer : writers) writer.join();
  ASSERT_OK(store_->put("many/z/last", "x"));
  const Listing listing = store_->list("many").value();
  EXPECT_EQ(listing.objects.size(), expected.size());
  EXPECT_TRUE(listing.objects == expected);
  EXPECT_THAT(listing.folders, ElementsAre("z"));
}

TEST_P(Contract, AnUploadAppearsAtCommit) {
  const std::pair<size_t, size_t> sizes_and_steps[] = {
      {0, 1}, {10, 3}, {kPart, kPart}, {2 * kPart, 1'000'003}, {2 * kPart + 1, 3 * kPart}};
  for (const auto& [size, step] : sizes_and_steps) {
    const std::string content = patterned_bytes(size);
    const auto upload = store_->upload("up/load", size).value();
    for (size_t at = 0; at < size; at += step) {
      ASSERT_OK(upload->append(std::string_view(content).substr(at, step)));
    }
    EXPECT_THAT(store_->list("up").value().objects, IsEmpty());
    EXPECT_THAT(read_all(*store_, "up/load"), Fails(Code::kNotFound, ""));
    ASSERT_OK(upload->commit());
    EXPECT_THAT(upload->commit(), Fails(Code::kFailedPrecondition, "already committed"));
    EXPECT_TRUE(read_all(*store_, "up/load").value() == content) << size;
    ASSERT_OK(store_->remove("up/load"));
  }
}

TEST_P(Contract, AnUnfinishedUploadKeepsTheOldObject) {
  ASSERT_OK(store_->put("object", "old"));
  ASSERT_OK(store_->upload("object", kPart + 1).value()->append(std::string(kPart, 'x')));
  const auto too_short = store_->upload("object", 3).value();
  ASSERT_OK(too_short->append("ab"));
  EXPECT_THAT(too_short->commit(), Fails(Code::kInvalidArgument, "3 bytes but was given 2"));
  const auto too_long = store_->upload("object", 3).value();
  ASSERT_OK(too_long->append("abc"));
  EXPECT_THAT(too_long->append("d"), Fails(Code::kInvalidArgument, "3 bytes but was given 4"));
  EXPECT_FALSE(too_long->commit().ok());
  EXPECT_EQ(read_all(*store_, "object").value(), "old");
}

TEST_P(Contract, AbortsStaleUploadsOnlyBelowTheFolder) {
  std::vector<std::unique_ptr<Upload>> uploads;
  for (const char* path : {"a/b c/young", "a/b c/stale", "ab/other"}) {
    uploads.push_back(store_->upload(path, kPart + 1).value());
    ASSERT_OK(uploads.back()->append(std::string(kPart + 1, 'x')));
  }
  // moto says that every upload began in 2010.
  ASSERT_OK(GetParam()()->abort_stale_uploads("a", std::chrono::years(100)));
  EXPECT_OK(uploads[0]->commit());
  // An age above zero needs the server to know when the upload began.
  std::this_thread::sleep_for(std::chrono::milliseconds(10));
  ASSERT_OK(GetParam()()->abort_stale_uploads("a", std::chrono::milliseconds(1)));
  const absl::Status aborted = uploads[1]->commit();
  EXPECT_FALSE(aborted.ok() || absl::IsNotFound(aborted)) << aborted;
  EXPECT_OK(uploads[2]->commit());
  EXPECT_THAT(store_->list("a/b c").value().objects, ElementsAre(ObjectInfo{"young", kPart + 1}));
}

TEST_P(Contract, AnErrorFromTheReaderEndsTheRead) {
  ASSERT_OK(store_->put("object", patterned_bytes(2 << 20)));
  int calls = 0;
  const absl::Status status = store_->read("object", [&](std::string_view) {
    ++calls;
    return absl::UnavailableError("the reader's own");
  });
  EXPECT_EQ(status, absl::UnavailableError("the reader's own"));
  EXPECT_EQ(calls, 1);
  EXPECT_OK(read_all(*store_, "object"));
}

TEST_P(Contract, CancelEndsRunningAndLaterCalls) {
  ASSERT_OK(store_->put("object", patterned_bytes(2 << 20)));
  const auto upload = store_->upload("upload", 1).value();
  ASSERT_OK(upload->append("x"));
  const auto cancelled = Fails(Code::kCancelled, "shutting down");
  EXPECT_THAT(store_->read("object",
                           [&](std::string_view) {
                             store_->cancel();
                             return absl::OkStatus();
                           }),
              cancelled);
  EXPECT_THAT(upload->commit(), cancelled);
  EXPECT_THAT(store_->put("object", "x"), cancelled);
  EXPECT_THAT(store_->upload("object", 1).status(), cancelled);
  EXPECT_THAT(store_->list("").status(), cancelled);
  EXPECT_THAT(store_->remove("object"), cancelled);
  EXPECT_THAT(store_->abort_stale_uploads("", {}), cancelled);
}

}  // namespace
}  // namespace keelson::objects
