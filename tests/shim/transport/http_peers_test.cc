// Streamed bodies with others' HTTP: curl asks our server, our client asks Python's.
#include <gtest/gtest.h>

#include <cstdio>
#include <memory>
#include <string>

#include "tests/shim/transport/certificates.h"
#include "tests/shim/transport/test_server.h"
#include "tests/support/sanitizer.h"

namespace keelson::transport {
namespace {

// A command of the shell, and what it says.
class Command {
 public:
  explicit Command(const std::string& line) : pipe_(popen(line.c_str(), "r")) {}
  ~Command() { finish(); }
  std::string read_line() {
    char line[256] = "";
    return fgets(line, sizeof line, pipe_) != nullptr ? line : "";
  }
  std::string read_all() {
    std::string out;
    char buffer[65536];
    while (const size_t n = fread(buffer, 1, sizeof buffer, pipe_)) out.append(buffer, n);
    return out;
  }
  int finish() { return pipe_ == nullptr ? 0 : pclose(std::exchange(pipe_, nullptr)); }

 private:
  FILE* pipe_;
};

class Curl : public testing::TestWithParam<const char*> {
 protected:
  std::string url(const std::string& path) {
    return std::string("curl -s --max-time 120 ") + GetParam() +
           " http://127.0.0.1:" + std::to_string(server_->port()) + path;
  }
  const std::unique_ptr<TestServer> server_ = plain_server();
};

TEST_P(Curl, UploadsAStream) {
  const std::string size = std::to_string(tests::scaled_rounds(50'000'000));
  const std::string large = "head -c " + size + " /dev/zero | ";
  EXPECT_EQ(Command(large + url("/stream/sink") + " -T -").read_all(), size);
  const auto end = server_->streams().end();
  ASSERT_TRUE(end->wait_end());
  EXPECT_LT(end->largest, 1u << 20);
  EXPECT_EQ(Command(large + url("/stream/echo") + " -T - | wc -c").read_all(), size + "\n");
}

// Each word is sent when the one before has come back.
TEST_P(Curl, ReadsWhatIsSentAtOnce) {
  Command curl(url("/stream/open") + " -N");
  const auto end = server_->streams().end();
  for (const std::string word : {"one\n", "two\n", "three\n"}) {
    end->sender->send(base::Payload(word));
    EXPECT_EQ(curl.read_line(), word);
  }
  end->sender->cancel();
  EXPECT_EQ(curl.read_all(), "");
  EXPECT_NE(curl.finish(), 0) << "a body cut short is an error";
}

INSTANTIATE_TEST_SUITE_P(HttpPeers, Curl, testing::Values("--http1.1", "--http2-prior-knowledge"));

// Three pieces to a GET; to a POST in chunks its length, then another piece. One connection.
constexpr char kPython[] = R"(python3 -u -c '
import http.server
class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def log_message(self, *ignored): pass
    def begin(self):
        self.send_response(200)
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
    def piece(self, text): self.wfile.write(b"%x\r\n%s\r\n" % (len(text), text))
    def do_GET(self):
        self.begin()
        for text in (b"one ", b"two ", b"three", b""): self.piece(text)
    def do_POST(self):
        total = 0
        while size := int(self.rfile.readline(), 16):
            total += len(self.rfile.read(size))
            self.rfile.readline()
        self.rfile.readline()
        self.begin()
        for text in (b"%d" % total, b" bytes", b""): self.piece(text)
server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port)
server.handle_request()
')";

TEST(HttpPeers, PythonsServer) {
  Command python(kPython);
  const auto port = static_cast<uint16_t>(std::stoi(python.read_line()));
  const auto server = plain_server();
  std::string error;
  std::unique_ptr<base::HttpClient> client = server->server().http_client({}, error);
  EXPECT_EQ(ask(*client, ask_for(port, "GET", "/")).response.body, "one two three");
  base::HttpAsk request = ask_for(port, "POST", "/", "first");
  request.streamed = true;
  const auto end = open(*client, std::move(request));
  for (int i = 0; i < 100; ++i) end->sender->send(base::Payload(std::string(100'000, 'p')));
  end->sender->finish();
  EXPECT_TRUE(end->wait_end());
  EXPECT_EQ(end->error, "");
  EXPECT_EQ(end->body, "10000005 bytes");
  client.reset();  // its connections close, and with the only one the server ends
  EXPECT_EQ(python.finish(), 0);
}

// A body that ends with the connection, over TLS.
TEST(HttpPeers, OpenSslsServer) {
  const ScratchFolder folder;
  const Certificate own(folder.path(), "own", {"own", {"localhost"}, true});
  Command openssl("openssl s_server -www -naccept 2 -accept 127.0.0.1:0 -cert " + own.cert_file +
                  " -key " + own.key_file + " 2>/dev/null");
  std::string line;
  while (!(line = openssl.read_line()).empty() && !line.starts_with("ACCEPT")) continue;
  const auto server = plain_server();
  std::string error;
  const auto client = server->server().http_client({{own.cert_file}}, error);
  base::HttpAsk request =
      ask_for(static_cast<uint16_t>(std::stoi(line.substr(line.rfind(':') + 1))), "GET", "/");
  request.target.tls = true;
  request.target.host = "localhost";
  for (int i = 0; i < 2; ++i) {
    const base::HttpResult got = ask(*client, request);
    EXPECT_EQ(got.error, "");
    EXPECT_TRUE(got.response.body.ends_with("</HTML>\r\n\r\n")) << got.response.body;
  }
}

}  // namespace
}  // namespace keelson::transport
