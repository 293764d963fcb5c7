package harness

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// s3EscapePath percent-encodes all but unreserved characters and slashes.
func s3EscapePath(path string) string {
	return strings.NewReplacer("+", "%20", "%2F", "/").Replace(url.QueryEscape(path))
}

// call sends one signed request straight to the server. The key "" addresses the bucket.
func (s *S3) call(method, key string, query url.Values, body []byte) ([]byte, error) {
	target := "http://" + s.direct + "/" + s.Bucket
	if key != "" {
		target += "/" + s3EscapePath(key)
	}
	request, err := http.NewRequest(method, target, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.URL.RawQuery = strings.ReplaceAll(query.Encode(), "+", "%20")
	signS3(request, body)
	response, err := s.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode/100 == 2 {
		return content, err
	}
	cause := errors.New(response.Status)
	if response.StatusCode == http.StatusInternalServerError {
		cause = errS3Internal
	}
	return content, fmt.Errorf("%s %s: %w: %s", method, request.URL, cause, content)
}

var errS3Internal = errors.New("500 Internal Server Error")

// signS3 adds the headers of AWS Signature Version 4.
func signS3(request *http.Request, body []byte) {
	const signed = "host;x-amz-content-sha256;x-amz-date"
	now := time.Now().UTC().Format("20060102T150405Z")
	scope := now[:8] + "/" + s3Region + "/s3/aws4_request"
	payload := fmt.Sprintf("%x", sha256.Sum256(body))
	canonical := strings.Join([]string{request.Method, request.URL.EscapedPath(), request.URL.RawQuery,
		"host:" + request.URL.Host, "x-amz-content-sha256:" + payload, "x-amz-date:" + now, "", signed, payload}, "\n")
	toSign := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", now, scope, sha256.Sum256([]byte(canonical)))
	digest := []byte("AWS4" + S3SecretKey)
	for _, message := range append(strings.Split(scope, "/"), toSign) {
		mac := hmac.New(sha256.New, digest)
		mac.Write([]byte(message))
		digest = mac.Sum(nil)
	}
	request.Header.Set("X-Amz-Date", now)
	request.Header.Set("X-Amz-Content-Sha256", payload)
	request.Header.Set("Authorization", fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/%s,SignedHeaders=%s,Signature=%x",
		S3AccessKey, scope, signed, digest))
}
