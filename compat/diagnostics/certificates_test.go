package diagnostics

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

const (
	day          = 24 * time.Hour
	expiryFamily = "keelson_certificate_expiry_timestamp_seconds"
)

// keyPair is a self-signed certificate for loopback that was issued a year ago, in PEM.
type keyPair struct {
	cert, key []byte
	expiry    int64
}

func newKeyPair(t *testing.T, left time.Duration) keyPair {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	harness.Must(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-365 * day), NotAfter: time.Now().Add(left), IsCA: true, BasicConstraintsValid: true,
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	harness.Must(t, err)
	der, err := x509.MarshalECPrivateKey(key)
	harness.Must(t, err)
	return keyPair{pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}),
		pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), template.NotAfter.Unix()}
}

func writeFile(t *testing.T, path string, content []byte) string {
	harness.Must(t, os.WriteFile(path, content, 0o600))
	return path
}

// awaitExpiry reads a plaintext metrics listener, which works whatever the certificate is.
func awaitExpiry(t *testing.T, url, usage, file string, want int64) {
	t.Helper()
	harness.Eventually(t, func() error {
		response, err := http.Get(url + "/metrics")
		harness.Must(t, err)
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		harness.Must(t, err)
		if got := series(t, string(text), expiryFamily); got[fmt.Sprintf("file=%q,usage=%q", file, usage)] != want {
			return fmt.Errorf("want %d for %s in %v", want, file, got)
		}
		return nil
	})
}

func TestCertificateExpiry(t *testing.T) {
	t.Parallel()
	files, err := harness.NewTLS(t.TempDir())
	harness.Must(t, err)
	install := func(left time.Duration) keyPair {
		pair := newKeyPair(t, left)
		writeFile(t, files.ServerCert, pair.cert)
		writeFile(t, files.ServerKey, pair.key)
		writeFile(t, files.CAFile, pair.cert)
		return pair
	}
	port, err := harness.FreePort()
	harness.Must(t, err)
	metrics := fmt.Sprint("http://127.0.0.1:", port)
	pair, oldCA, newCA := install(20*day+time.Hour), newKeyPair(t, 2*day), newKeyPair(t, 900*day)
	bundle := writeFile(t, filepath.Join(t.TempDir(), "bundle.pem"), slices.Concat(newCA.cert, oldCA.cert))
	server := harness.Start(t, harness.Options{Kind: harness.Native, TLS: files,
		Flags: []string{"--listen-metrics-urls=" + metrics, "--peer-trusted-ca-file=" + bundle}})
	flags := []string{endpoint(server), "--cacert=" + files.CAFile}
	awaitExpiry(t, metrics, "server", files.ServerCert, pair.expiry)
	awaitExpiry(t, metrics, "peer-ca", bundle, oldCA.expiry)
	doctor(t, flags...).expect("certificates", "warning", `server certificate "CN=test" in `+files.ServerCert+" expires in 20 days",
		"peer-ca certificate", "--cacert certificate")

	// The server keeps its certificate while the new one lacks its key, and so does the metric.
	writeFile(t, files.ServerCert, newCA.cert)
	doctor(t, flags...).expect("certificates", "warning", "is not the certificate's private key")
	awaitExpiry(t, metrics, "server", files.ServerCert, pair.expiry)

	awaitExpiry(t, metrics, "server", files.ServerCert, install(-3*day-time.Hour).expiry)
	awaitReport(t, func(r doctorReport) bool {
		return strings.Contains(r.text("connection", "critical"), "certificate has expired")
	}, flags...).expect("connection", "critical", "--insecure-skip-tls-verify")
	doctor(t, endpoint(server), "--insecure-skip-tls-verify").expect("certificates", "critical", "expired 3 days ago")

	install(300*day - time.Hour)
	writeFile(t, bundle, newCA.cert)
	awaitReport(t, healthy, flags...).expect("certificates", "ok", "expires in 299 days")
}

func TestDoctorWithSelfSignedPeerCertificates(t *testing.T) {
	t.Parallel()
	members := harness.StartCluster(t, harness.Options{Kind: harness.Native}, 2, harness.WithPeerTLS("--peer-auto-tls"))
	awaitFinding(t, "peers", "ok", endpoint(members[0])).expect("certificates", "ok", "fixtures/peer/cert.pem")
	expectEqual(t, "series", len(scrape(t, members[0], expiryFamily)), 1)
}

func TestDatabaseCertificates(t *testing.T) {
	t.Parallel()
	files, err := harness.NewTLS(t.TempDir())
	harness.Must(t, err)
	database := harness.StartPostgres(t)
	url, err := database.CreateDatabase()
	harness.Must(t, err)
	harness.Must(t, database.UseTLS(files))
	server := harness.Start(t, harness.Options{Kind: harness.Postgres,
		Database: strings.Replace(url, "sslmode=disable", "sslmode=verify-full", 1),
		Flags:    []string{"--backend-ca-file=" + files.CAFile, "--backend-cert-file=" + files.ClientCert, "--backend-key-file=" + files.ClientKey}})
	awaitFinding(t, "postgres", "ok", endpoint(server)).expect("certificates", "ok", "database-ca", files.CAFile, "database-client", files.ClientCert)
	expectEqual(t, "series", len(scrape(t, server, expiryFamily)), 2)
}
