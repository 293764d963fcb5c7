package console

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// The treemap leads to a resource's keys by its prefix, whatever other keys precede them.
func TestEachResourceHasItsPrefix(t *testing.T) {
	t.Parallel()
	server, v := start(t, harness.Options{Kind: harness.Memory})
	client := harness.Connect(t, server)
	putAll(t, client, 3000, 100, func(i int) clientv3.Op { return clientv3.OpPut(fmt.Sprint("/app/", i), "") })
	for _, key := range []string{"/a", "/registry/minions/n1", "/registry/example.com/widgets/shop/w", "/\xff/a"} {
		put(t, client, key, "")
	}
	got := map[string]string{}
	for _, each := range get[struct {
		Resources []struct{ Name, Prefix string }
	}](v, "space").Resources {
		got[each.Name] = each.Prefix
	}
	want := map[string]string{"(no prefix)": "", "/app/": "/app/", "nodes": "/registry/minions/",
		"widgets.example.com": "/registry/example.com/widgets/", `/\xff/`: `/\xff/`}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOverviewReportsFailingBackups(t *testing.T) {
	t.Parallel()
	destination := filepath.Join(t.TempDir(), "backups")
	harness.Must(t, os.Mkdir(destination, 0o700))
	server, v := start(t, harness.Options{Kind: harness.Native, Flags: []string{"--backup-url=" + destination, "--backup-archive-interval=1s"}})
	harness.Await(t, "a file has replaced the destination", func() bool {
		return errors.Join(os.RemoveAll(destination), os.WriteFile(destination, nil, 0o600)) == nil
	})
	put(t, harness.Connect(t, server), "a", "")
	harness.Await(t, "the status names the destination", func() bool {
		return strings.Contains(get[status](v, "status").BackupError, destination)
	})
}
