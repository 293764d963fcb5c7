// Stores that a server with --encryption-config wrote, and its sealed snapshots.
#include <gmock/gmock.h>

#include <future>
#include <mutex>

#include "absl/strings/escaping.h"
#include "backends/native/native_log.h"
#include "backends/storage/crypt/envelope/encrypted_snapshot.h"
#include "tests/cli/migrate/migrate_harness.h"
#include "tests/support/seed.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

using testing::HasSubstr;
using testing::Not;

constexpr std::string_view kCanary = "canary-in-the-mine";

// Keeps the state of a log, as the store does.
class Applying final : public backends::LogListener {
 public:
  void on_committed(std::span<const backends::LogEntry> entries) override {
    std::lock_guard lock(mutex_);
    for (const backends::LogEntry& entry : entries) {
      EXPECT_OK(state_.apply(entry));
      if (entry.proposal != 0) last_.set_value();
    }
  }
  void on_install(backends::CheckpointReader& rows, bool) override {
    std::lock_guard lock(mutex_);
    EXPECT_OK(state_.install(rows));
  }
  void on_failed(std::span<const backends::ProposalId>, backends::AppendFailure) override {}
  void on_leadership(const backends::Leadership&) override {}
  std::unique_ptr<backends::CheckpointSource> checkpoint() override {
    std::lock_guard lock(mutex_);
    state_.settle();
    return state_.rows();
  }
  void put(native::NativeLog& log, std::string_view key, std::string_view value) {
    last_ = {};
    std::string bytes;
    model::PutRequest put;
    put.key = key;
    put.value = value;
    engine::encode_command(engine::command(put), 1, bytes);
    std::vector<backends::Proposal> proposals;
    proposals.push_back({1, std::move(bytes)});
    std::future<void> applied = last_.get_future();
    log.append(std::move(proposals));
    applied.wait();
  }

 private:
  std::mutex mutex_;
  migrate::State state_{migrate::State::Options{}};
  std::promise<void> last_;
};

class Sealed : public testing::Test {
 protected:
  void write(const std::string& name, const std::string& text) {
    const std::unique_ptr<base::File> file =
        shop_.files->open(shop_.path(name), base::OpenMode::kCreate, 0600).value();
    ASSERT_TRUE(file->write_at(0, text).ok());
  }
  std::string read(const std::string& name) {
    std::string out;
    const std::unique_ptr<base::File> file =
        shop_.files->open(shop_.path(name), base::OpenMode::kRead, 0).value();
    EXPECT_TRUE(file->read_at(0, file->size().value(), out).ok());
    return out;
  }
  // A configuration that protects everything below /s/ with this key.
  void configure(const std::string& name, char key) {
    write(name,
          "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n"
          "- prefixes: [/s/]\n  providers:\n  - secretbox: {keys: [{name: key, secret: " +
              absl::Base64Escape(std::string(32, key)) + "}]}\n");
  }
  std::unique_ptr<crypt::KeyManager> key_manager(const std::string& name) {
    return std::make_unique<crypt::KeyManager>(crypt::KeyManagerOptions{.file = shop_.path(name)},
                                               migrate::key_manager_deps(shop_.parts()));
  }
  migrate::Options with(const std::string& name) {
    migrate::Options out;
    out.encryption.file = shop_.path(name);
    return out;
  }
  std::string all_files(const std::string& folder) {
    const std::vector<std::string> names = shop_.files->list(shop_.path(folder)).value();
    std::string out;
    for (const std::string& name : names) out += name + "\n" + read(folder + "/" + name);
    return out;
  }

  Workshop shop_;
};

// A directory that a server has written: one secret in its database file, one in its log.
void serve_secrets(Workshop& shop, crypt::KeyManager& key_manager, const std::string& name) {
  native::NativeOptions options;
  options.data_dir = shop.path(name);
  options.peer_urls = {"http://localhost:2380"};
  options.segment_bytes = 1 << 20;
  native::NativeLog log(std::move(options), {*shop.files, shop.digests, shop.clock, shop.threads,
                                             shop.logger, shop.metrics, &key_manager});
  Applying state;
  ASSERT_OK(log.start(state));
  state.put(log, "/s/a", kCanary);
  std::promise<model::Error> saved;
  log.storage().reclaim([&](model::Error error) { saved.set_value(error); });
  ASSERT_EQ(saved.get_future().get(), model::Error::kNone);
  state.put(log, "/s/b", kCanary);
  state.put(log, "/plain", "p");
  log.stop();
}

std::vector<std::pair<std::string, std::string>> values_of(Workshop& shop, const std::string& place,
                                                           migrate::Options options = {}) {
  options.from = shop.at(place);
  const std::unique_ptr<migrate::State> state =
      migrate::read_store(options, shop.parts(), {}).value();
  std::vector<std::pair<std::string, std::string>> out;
  if (state != nullptr) {
    EXPECT_OK(state->each_value([&](auto key, auto value) { out.emplace_back(key, value); }));
  }
  return out;
}

TEST_F(Sealed, ADataDirectoryIsReadWithItsKeysAndStaysAsItIs) {
  configure("enc", 'a');
  configure("other", 'b');
  serve_secrets(shop_, *key_manager("enc"), "n");
  const auto files = [&] {
    return read("n/member/seeds.json") + all_files("n/member/wal") + all_files("n/member/snap");
  };
  const std::string before = files();
  EXPECT_THAT(before, Not(HasSubstr(kCanary)));
  EXPECT_THAT(shop_.migrate("native:n", "sqlite:none"),
              testing::AllOf(HasSubstr("--encryption-config"), HasSubstr("secretbox/key/")));
  migrate::Options other = with("other");
  EXPECT_THAT(shop_.migrate("native:n", "sqlite:none", other), HasSubstr("secretbox/key/"));
  migrate::Options right = with("enc");
  ASSERT_EQ(shop_.migrate("native:n", "sqlite:s", right), "");
  EXPECT_THAT(values_of(shop_, "sqlite:s", with("enc")),
              testing::ElementsAre(testing::Pair("/plain", "p"), testing::Pair("/s/a", kCanary),
                                   testing::Pair("/s/b", kCanary)));
  // A new key would have the server store its seeds anew.
  std::string text = read("other");
  const std::string old = read("enc");
  text += old.substr(old.find("  - secretbox"));
  write("both", text);
  EXPECT_EQ(values_of(shop_, "native:n", with("both")).size(), 3u);
  EXPECT_TRUE(files() == before);
}

TEST_F(Sealed, ASnapshotOpensByTheConfigurationAlone) {
  configure("enc", 'a');
  StoreLife life(run_seed());
  life.steps(200);
  save_snapshot(shop_, life.driver.engine, "plain");
  ASSERT_EQ(shop_.migrate("snapshot:plain", "native:n"), "");
  serve_secrets(shop_, *key_manager("enc"), "n");
  migrate::Options right = with("enc");
  migrate::Options decrypting = right;
  decrypting.decrypt = true;
  ASSERT_EQ(shop_.migrate("native:n", "snapshot:open", decrypting), "");
  const migrate::Fingerprint wanted = shop_.report.source;
  ASSERT_THAT(read("open"), HasSubstr(kCanary));

  crypt::KeyringFile seeds(*shop_.files, shop_.path("n/member/seeds.json"));
  const auto key_manager = this->key_manager("enc");
  ASSERT_OK(key_manager->open_read_only(seeds));
  std::shared_ptr<const crypt::Keys> keys;
  crypt::Keyring keyring;
  ASSERT_OK(key_manager->export_keys(keys, keyring));
  std::unique_ptr<migrate::State> state;
  right.from = shop_.at("native:n");
  state = migrate::read_store(right, shop_.parts(), {}).value();
  const std::unique_ptr<backends::CheckpointSource> rows = state->rows();
  uint64_t size = 0;
  std::string digest;
  const std::unique_ptr<base::File> file =
      shop_.files->open(shop_.path("sealed"), base::OpenMode::kCreate, 0600).value();
  ASSERT_TRUE(
      native::write_checkpoint(crypt::EncryptedSnapshot(*rows, keys, keyring), *file, size).ok());
  ASSERT_TRUE(migrate::digest_of(*file, size, shop_.digests, digest).ok());
  ASSERT_TRUE(file->write_at(size, digest).ok());

  EXPECT_THAT(read("sealed"), Not(HasSubstr(kCanary)));
  EXPECT_THAT(shop_.migrate("snapshot:sealed", "sqlite:none"), HasSubstr("--encryption-config"));
  ASSERT_EQ(shop_.migrate("snapshot:sealed", "sqlite:s", right), "");
  EXPECT_EQ(shop_.report.source, wanted);
  // The configuration does no harm where nothing is sealed.
  ASSERT_EQ(shop_.migrate("snapshot:open", "snapshot:again", right), "");
  EXPECT_EQ(shop_.report.source, wanted);
}

// A copy of member/snap/db was useless without the seeds.json beside it.
TEST_F(Sealed, ADatabaseFileHasItsSeeds) {
  configure("enc", 'a');
  serve_secrets(shop_, *key_manager("enc"), "n");
  migrate::Options options = with("enc");
  options.skip_hash_check = true;
  EXPECT_EQ(shop_.migrate("snapshot:n/member/snap/db", "snapshot:copy", options), "");
}

}  // namespace
}  // namespace keelson::tests
