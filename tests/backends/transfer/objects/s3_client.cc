// Tests of the S3 store against the server at KEELSON_S3_URL, with credentials from the process's
// environment. compat/s3 starts the server and selects the tests.
#include <cstdlib>

#include "api/base/check.h"
#include "tests/backends/transfer/objects/contract.h"

namespace keelson::objects {
namespace {

std::optional<std::string> process_variable(const std::string& name) {
  const char* const value = std::getenv(name.c_str());
  if (value == nullptr) return std::nullopt;
  return value;
}

// The store in `folder` below the prefix of the URL.
std::unique_ptr<ObjectStore> open_server(const std::string& folder = "") {
  std::optional<std::string> url = process_variable("KEELSON_S3_URL");
  KEELSON_CHECK(url.has_value(), "KEELSON_S3_URL is not set: run this program through compat/s3");
  url->insert(std::min(url->find('?'), url->size()), "/" + folder);
  return open_real_store(*url, process_variable);
}

std::unique_ptr<ObjectStore> open_folder_of_test() {
  return open_server(testing::UnitTest::GetInstance()->current_test_info()->name());
}

INSTANTIATE_TEST_SUITE_P(S3, Contract, testing::Values(open_folder_of_test));

TEST(Server, RoundTrip) {
  const auto store = open_server();
  ASSERT_OK(store->put("folder/object", "content"));
  EXPECT_EQ(read_all(*store, "folder/object").value(), "content");
  EXPECT_THAT(store->list("").value().folders, testing::ElementsAre("folder"));
  EXPECT_THAT(store->list("folder").value().objects, testing::ElementsAre(ObjectInfo{"object", 7}));
}

void expect_configured_error(const absl::Status& status) {
  EXPECT_THAT(status.ToString(),
              testing::ContainsRegex(process_variable("KEELSON_S3_ERROR").value()));
}

TEST(Server, ReadFails) {
  expect_configured_error(read_all(*open_server(), "object").status());
  expect_configured_error(open_server()->list("").status());
}

// The server rejects a large body before it has received all of it.
TEST(Server, WriteFails) {
  expect_configured_error(open_server()->put("small", "content"));
  expect_configured_error(open_server()->put("large", std::string(16 << 20, 'x')));
}

}  // namespace
}  // namespace keelson::objects
