// Package kube runs a real kube-apiserver on Keelson and checks every answer.
package kube

import (
	"cmp"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"keelson/compat/harness"
)

const (
	eventTTL = 15 * time.Second

	readyTimeout = 5 * time.Minute
)

// release is a version of kube-apiserver.
type release struct {
	tool    string // as compat/tools/build names it
	streams bool   // it lists by RangeStream, else page by page
	flags   []string
}

var (
	// On a loopback address the newest one does not announce itself: it demands this flag.
	newest = release{tool: "kube-apiserver", streams: true, flags: []string{"--endpoint-reconciler-type=none"}}
	older  = release{tool: "kube-apiserver-1.36"}
)

// apiServer is one kube-apiserver, without any other component of a cluster.
type apiServer struct {
	release release
	folder  string
	stores  []*harness.Server // members of one store
	port    int
	logFile string
	daemon  *harness.Daemon
}

func newAPIServer(of release, folder string, stores ...*harness.Server) (*apiServer, error) {
	port, err := harness.FreePort()
	if err != nil {
		return nil, err
	}
	a := &apiServer{release: of, folder: folder, stores: stores, port: port, logFile: filepath.Join(folder, "apiserver.log")}
	return a, a.writeFiles()
}

func (a *apiServer) path(name string) string { return filepath.Join(a.folder, name) }

// writeFiles makes the key pair that signs service accounts and the only user's token.
func (a *apiServer) writeFiles() error {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return err
	}
	public, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	if err != nil {
		return err
	}
	files := map[string][]byte{
		"sa.key":     pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}),
		"sa.pub":     pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}),
		"tokens.csv": []byte(Token + `,admin,admin,"system:masters"` + "\n"),
	}
	for name, content := range files {
		if err := os.WriteFile(a.path(name), content, 0o600); err != nil {
			return err
		}
	}
	return os.MkdirAll(a.path("certs"), 0o700)
}

func (a *apiServer) url() string { return fmt.Sprintf("https://127.0.0.1:%d", a.port) }

func (a *apiServer) start() error {
	binary, err := harness.Tool(a.release.tool)
	if err != nil {
		return err
	}
	arguments := []string{
		binary,
		fmt.Sprintf("--secure-port=%d", a.port), "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
		"--cert-dir=" + a.path("certs"), "--service-account-issuer=https://kubernetes.default.svc",
		"--service-account-key-file=" + a.path("sa.pub"), "--service-account-signing-key-file=" + a.path("sa.key"),
		"--service-cluster-ip-range=10.96.0.0/16", "--authorization-mode=AlwaysAllow",
		"--token-auth-file=" + a.path("tokens.csv"), "--disable-admission-plugins=ServiceAccount",
		"--max-requests-inflight=2000", "--max-mutating-requests-inflight=2000",
		fmt.Sprintf("--event-ttl=%s", eventTTL),
	}
	a.daemon, err = harness.StartDaemon(slices.Concat(arguments, StoreFlags(a.stores...), a.release.flags), a.logFile)
	return err
}

// StoreFlags are the flags that point a kube-apiserver at the members of a store.
func StoreFlags(members ...*harness.Server) []string {
	if len(members) == 0 {
		return nil
	}
	var urls []string
	for _, member := range members {
		urls = append(urls, member.ClientURL)
	}
	flags := []string{"--etcd-servers=" + strings.Join(urls, ",")}
	if files := members[0].TLS; files != nil {
		flags = append(flags, "--etcd-cafile="+files.CAFile, "--etcd-certfile="+files.ClientCert,
			"--etcd-keyfile="+files.ClientKey)
	}
	return flags
}

// awaitReady polls /readyz until it says ok.
func (a *apiServer) awaitReady(c *client) error {
	err := harness.Poll(readyTimeout, func() error {
		code, body, err := c.do("GET", "/readyz", "", nil)
		return cmp.Or(harness.Permanent(a.daemon.Err()),
			harness.Expect(err == nil && code == 200 && string(body) == "ok", "/readyz: %d %.300s %v", code, body, err))
	})
	if err != nil {
		return fmt.Errorf("kube-apiserver is not ready: %w\n%s", err, a.logTail())
	}
	return nil
}

func (a *apiServer) logTail() string {
	text, err := os.ReadFile(a.logFile)
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-3000):])
}

func (a *apiServer) stop() {
	if a.daemon != nil {
		a.daemon.Kill()
	}
}

// restart ends it politely and starts it again on the same store.
func (a *apiServer) restart(c *client) error {
	_ = a.daemon.Stop(5 * time.Second) // open watches keep it from ending at once
	c.reset()
	if err := a.start(); err != nil {
		return err
	}
	return a.awaitReady(c)
}
