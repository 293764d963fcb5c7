// The password prompt, with a pseudo-terminal as stdin.
#include "cli/commands/password_prompt.h"

#include <gtest/gtest.h>
#include <pty.h>
#include <termios.h>
#include <unistd.h>

#include <chrono>
#include <thread>

namespace keelson::cli {
namespace {

class PasswordPromptTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(openpty(&keyboard_, &terminal_, nullptr, nullptr, nullptr), 0);
    ASSERT_EQ(dup2(terminal_, STDIN_FILENO), STDIN_FILENO);
  }
  void TearDown() override {
    EXPECT_TRUE(echoes()) << "the terminal is restored";
    dup2(saved_stdin_, STDIN_FILENO);
    for (const int descriptor : {saved_stdin_, keyboard_, terminal_}) close(descriptor);
  }
  bool echoes() const {
    termios settings{};
    return tcgetattr(terminal_, &settings) == 0 && (settings.c_lflag & ECHO) != 0;
  }
  absl::Status type(const std::string& keys) {
    const std::jthread user([&] {
      for (int i = 0; i < 30'000 && echoes(); ++i)
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
      EXPECT_FALSE(echoes());
      EXPECT_EQ(write(keyboard_, keys.data(), keys.size()), std::ssize(keys));
    });
    flags_.prompt = true;
    return prompt_for_password(flags_);
  }

  const int saved_stdin_ = dup(STDIN_FILENO);
  int keyboard_ = -1, terminal_ = -1;
  ClientFlags flags_;
};

TEST_F(PasswordPromptTest, ReadsALineWithoutEcho) {
  EXPECT_TRUE(type("two words\n").ok());
  EXPECT_EQ(flags_.credentials.password, "two words");
}

TEST_F(PasswordPromptTest, ControlCCancels) {
  EXPECT_TRUE(absl::IsCancelled(type("two\x03")));
}

}  // namespace
}  // namespace keelson::cli
