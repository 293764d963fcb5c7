package harness

import (
	"encoding/xml"
	"errors"
	"net/http"
	"net/url"
	"os"
	"slices"
	"testing"
)

// The only access key of the test server, and its region.
const (
	S3AccessKey = "KEELSONTESTACCESSKEY"
	S3SecretKey = "keelson/test+secret/key"
	s3Region    = "us-east-1"
)

// S3 is an S3 server on loopback with one bucket. Keelson reaches it through a proxy that can simulate
// an outage. List, Get, Put and Delete bypass the proxy, take whole keys ("PREFIX/path"), and on an error
// fail the test that started the server.
type S3 struct {
	Bucket   string
	Endpoint string // the proxy's URL

	t      testing.TB
	direct string // the server's host and port
	client *http.Client
	proxy  *outageProxy
}

// StartS3 starts moto or, in the long form of a suite, SeaweedFS, which checks signatures. It installs
// the server on first use, and stops it when the test ends.
func StartS3(t testing.TB) *S3 {
	t.Helper()
	if Proving() {
		return startS3(t, seaweedFS)
	}
	return StartMoto(t)
}

// StartMoto is like StartS3, but starts moto in either form. Its Endpoint also serves STS.
func StartMoto(t testing.TB) *S3 {
	t.Helper()
	return startS3(t, moto)
}

// URL is the s3:// URL of a prefix in the bucket.
func (s *S3) URL(prefix string) string {
	return "s3://" + s.Bucket + "/" + s3EscapePath(prefix) + "?endpoint=" + s.Endpoint
}

// Env is the credentials as NAME=value. It also overrides the AWS settings of whoever runs the tests.
func (s *S3) Env() []string {
	return []string{
		"AWS_ACCESS_KEY_ID=" + S3AccessKey, "AWS_SECRET_ACCESS_KEY=" + S3SecretKey, "AWS_SESSION_TOKEN=",
		"AWS_REGION=" + s3Region, "AWS_CONFIG_FILE=" + os.DevNull, "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull,
		"AWS_ENDPOINT_URL=" + s.Endpoint, "AWS_ENDPOINT_URL_S3=", "AWS_ENDPOINT_URL_STS=",
	}
}

// Down resets all connections, and each new one, until Up.
func (s *S3) Down() { s.proxy.set(outageDown) }

// Hang accepts connections but forwards nothing until Up, which delivers what was held back.
func (s *S3) Hang() { s.proxy.set(outageHang) }

// Up ends an outage.
func (s *S3) Up() { s.proxy.set(outageNone) }

// List returns the sorted keys that start with prefix, at any depth.
func (s *S3) List(prefix string) []string {
	s.t.Helper()
	var keys []string
	query := url.Values{"list-type": {"2"}, "prefix": {prefix}}
	for {
		var page struct {
			Keys      []string `xml:"Contents>Key"`
			Truncated bool     `xml:"IsTruncated"`
			Next      string   `xml:"NextContinuationToken"`
		}
		s.getXML(query, &page)
		keys = append(keys, page.Keys...)
		if !page.Truncated {
			slices.Sort(keys)
			return keys
		}
		query.Set("continuation-token", page.Next)
	}
}

// Uploads returns the keys of the first 1,000 unfinished multipart uploads.
func (s *S3) Uploads() []string {
	s.t.Helper()
	var page struct {
		Keys []string `xml:"Upload>Key"`
	}
	s.getXML(url.Values{"uploads": {""}}, &page)
	return page.Keys
}

// Get returns an object, which must exist.
func (s *S3) Get(key string) []byte {
	s.t.Helper()
	return s.mustCall(http.MethodGet, key, nil, nil)
}

// Put creates or replaces an object.
func (s *S3) Put(key string, content []byte) {
	s.t.Helper()
	s.mustCall(http.MethodPut, key, nil, content)
}

// Delete removes an object.
func (s *S3) Delete(key string) {
	s.t.Helper()
	s.mustCall(http.MethodDelete, key, nil, nil)
}

func (s *S3) getXML(query url.Values, page any) {
	s.t.Helper()
	if err := xml.Unmarshal(s.mustCall(http.MethodGet, "", query, nil), page); err != nil {
		s.t.Fatalf("S3 listing: %v", err)
	}
}

// mustCall repeats a request after an internal error. moto fails a listing if an object is deleted meanwhile.
func (s *S3) mustCall(method, key string, query url.Values, body []byte) (response []byte) {
	s.t.Helper()
	Eventually(s.t, func() (err error) {
		response, err = s.call(method, key, query, body)
		if errors.Is(err, errS3Internal) {
			return err
		}
		return Permanent(err)
	})
	return response
}
