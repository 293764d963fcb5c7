// Package s3 runs the C++ tests of backends/transfer/objects that need an S3 server: against moto and, in the long
// form, against SeaweedFS, which checks signatures.
package s3

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

var somePassed = regexp.MustCompile(`\[  PASSED  \] [1-9]`)

// run runs the C++ tests that match filter on the store at storeURL, with only the given environment.
func run(t *testing.T, filter, storeURL string, env ...string) {
	t.Helper()
	binary, err := harness.TestBinary("tests/backends/transfer/objects/objects_s3_client")
	harness.Must(t, err)
	command := exec.CommandContext(t.Context(), binary, "--gtest_filter="+filter)
	command.Env = append([]string{"KEELSON_S3_URL=" + storeURL}, env...)
	output, err := command.CombinedOutput()
	if err != nil || !somePassed.Match(output) {
		t.Fatalf("%s: %v\n%s", filter, err, output)
	}
	t.Logf("%s", output)
}

// expectRoundTrip checks with an independent client what the C++ test Server.RoundTrip wrote.
func expectRoundTrip(t *testing.T, server *harness.S3, prefix string) {
	t.Helper()
	key := prefix + "/folder/object"
	if keys := server.List(prefix + "/"); !slices.Equal(keys, []string{key}) {
		t.Fatalf("keys below %q: %q", prefix, keys)
	}
	if content := string(server.Get(key)); content != "content" {
		t.Errorf("%s holds %q", key, content)
	}
}

func TestServers(t *testing.T) {
	t.Run("moto", testMoto)
	if harness.Proving() {
		t.Run("SeaweedFS", testSeaweedFS)
	}
}

func testMoto(t *testing.T) {
	server := harness.StartMoto(t)
	testServer(t, server)
	t.Run("VirtualHosted", func(t *testing.T) {
		// libcurl takes every name below localhost for loopback.
		byName := strings.Replace(server.URL("virtual"), "127.0.0.1", "localhost", 1)
		run(t, "Server.RoundTrip", byName+"&addressing-style=virtual&sse=AES256", server.Env()...)
		expectRoundTrip(t, server, "virtual")
	})
	t.Run("WebIdentity", func(t *testing.T) {
		run(t, "Server.RoundTrip", server.URL("identity"), "AWS_ENDPOINT_URL_STS="+server.Endpoint,
			"AWS_WEB_IDENTITY_TOKEN_FILE="+harness.TempFile(t, "file", "header.claims.signature\n"),
			"AWS_ROLE_ARN=arn:aws:iam::123456789012:role/backups")
		expectRoundTrip(t, server, "identity")
	})
}

func testSeaweedFS(t *testing.T) {
	server := harness.StartS3(t)
	testServer(t, server)
	t.Run("WrongSecret", func(t *testing.T) {
		run(t, "Server.*Fails", server.URL("wrong"), append(server.Env(), "AWS_SECRET_ACCESS_KEY=wrong",
			"KEELSON_S3_ERROR=UNAUTHENTICATED.*SignatureDoesNotMatch.*check the secret access key")...)
		if keys := server.List("wrong"); len(keys) > 0 {
			t.Errorf("written with a wrong secret: %q", keys)
		}
	})
}

func testServer(t *testing.T, server *harness.S3) {
	t.Run("Harness", func(t *testing.T) { testHarness(t, server) })
	t.Run("Contract", func(t *testing.T) {
		run(t, "*Contract*", server.URL("contract"), server.Env()...)
		if uploads := server.Uploads(); len(uploads) > 0 {
			t.Errorf("unfinished multipart uploads are left: %q", uploads)
		}
	})
	t.Run("OddPrefix", func(t *testing.T) {
		const prefix = "a b+c/100%/ä=&?#@:;,$'(*)~<>"
		run(t, "Server.RoundTrip", server.URL(prefix), server.Env()...)
		expectRoundTrip(t, server, prefix)
	})
	t.Run("Profile", func(t *testing.T) {
		run(t, "Server.RoundTrip", "s3://"+server.Bucket+"/profile", "AWS_PROFILE=backups",
			"AWS_ENDPOINT_URL="+server.Endpoint,
			"AWS_SHARED_CREDENTIALS_FILE="+harness.TempFile(t, "file", "[backups]\naws_access_key_id = "+harness.S3AccessKey+
				"\naws_secret_access_key = "+harness.S3SecretKey+"\n"))
		expectRoundTrip(t, server, "profile")
	})
	t.Run("Container", func(t *testing.T) { testContainer(t, server) })
	t.Run("MissingBucket", func(t *testing.T) {
		run(t, "Server.ReadFails", "s3://missing?endpoint="+server.Endpoint,
			append(server.Env(), "KEELSON_S3_ERROR=FAILED_PRECONDITION.*NoSuchBucket.*create the bucket")...)
	})
	t.Run("TLS", func(t *testing.T) { testTLS(t, server) })
}

func testContainer(t *testing.T, server *harness.S3) {
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "pod-token" || r.URL.Path != "/v1/credentials" {
			http.Error(w, "unknown pod", http.StatusUnauthorized)
			return
		}
		_, _ = fmt.Fprintf(w, `{"AccessKeyId":%q,"SecretAccessKey":%q,"Expiration":%q}`,
			harness.S3AccessKey, harness.S3SecretKey, time.Now().Add(time.Hour).Format(time.RFC3339))
	}))
	defer agent.Close()
	uri := "AWS_CONTAINER_CREDENTIALS_FULL_URI=" + agent.URL + "/v1/credentials"
	run(t, "Server.ReadFails", server.URL("container"), uri, "KEELSON_S3_ERROR=UNAUTHENTICATED.*401: unknown pod")
	run(t, "Server.RoundTrip", server.URL("container"), uri,
		"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE="+harness.TempFile(t, "file", "pod-token\n"))
	expectRoundTrip(t, server, "container")
}

func testTLS(t *testing.T, server *harness.S3) {
	target, err := url.Parse(server.Endpoint)
	harness.Must(t, err)
	front := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(target))
	defer front.Close()
	storeURL := strings.Replace(server.URL("tls"), server.Endpoint, front.URL, 1)
	run(t, "Server.ReadFails", storeURL,
		append(server.Env(), "KEELSON_S3_ERROR=FAILED_PRECONDITION.*certificate.*AWS_CA_BUNDLE")...)
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: front.Certificate().Raw})
	run(t, "Server.RoundTrip", storeURL, append(server.Env(), "AWS_CA_BUNDLE="+harness.TempFile(t, "file", string(authority)))...)
	expectRoundTrip(t, server, "tls")
}
