package adopt

import (
	"bytes"
	"context"
	"crypto/sha256"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// refused has Keelson start on the server's directory, which it must not; nothing in it may change.
func refused(t *testing.T, server *harness.Server, expected string) {
	t.Helper()
	before := hashes(t, server.DataDir)
	program(t, server, harness.Native, "")
	err := server.Start()
	if err == nil {
		t.Fatal("it started")
	}
	if !strings.Contains(err.Error(), expected) {
		t.Fatalf("expected %q: %v", expected, err)
	}
	after := hashes(t, server.DataDir)
	for name, hash := range before {
		if after[name] != hash {
			t.Errorf("%s has changed", name)
		}
		delete(after, name)
	}
	for name := range after {
		t.Errorf("%s is new", name)
	}
}

func hashes(t *testing.T, folder string) map[string][32]byte {
	t.Helper()
	out := map[string][32]byte{}
	harness.Must(t, filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		out[path] = sha256.Sum256(text)
		return err
	}))
	return out
}

// left gives a directory that an etcd has left, with a key in it.
func left(t *testing.T, does func(context.Context, *clientv3.Client) error) *harness.Server {
	t.Helper()
	server := harness.Start(t, harness.Options{Kind: harness.Etcd})
	client, err := server.Client()
	harness.Must(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	_, err = client.Put(ctx, "a", "b")
	harness.Must(t, err)
	harness.Must(t, does(ctx, client))
	return server
}

func TestALaterStorageVersionIsRefused(t *testing.T) {
	t.Parallel()
	server := left(t, func(context.Context, *clientv3.Client) error { return nil })
	harness.Must(t, server.AwaitSettled())
	harness.Must(t, server.Stop())
	path := filepath.Join(server.DataDir, "member", "snap", "db")
	text, err := os.ReadFile(path)
	harness.Must(t, err)
	later := bytes.ReplaceAll(text, []byte("storageVersion3.7.0"), []byte("storageVersion3.8.0"))
	if bytes.Equal(text, later) {
		t.Fatal("the database names no storage version")
	}
	harness.Must(t, os.WriteFile(path, later, 0o600))
	refused(t, server, "storage version 3.8.0")
}
