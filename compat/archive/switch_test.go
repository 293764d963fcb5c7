package archive

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// TestSwitchAndReturn follows docs/operating/installers.md on three members of etcd 3.6 with mutual TLS, under writes.
func TestSwitchAndReturn(t *testing.T) {
	t.Parallel()
	etcd := harness.MustValue(harness.Tool("etcd-3.6"))(t)
	members := harness.MustValue(harness.NewMutualTLSCluster(harness.Options{Kind: harness.Etcd, Dir: t.TempDir()}, 3,
		func(_ int, member *harness.Server) error {
			t.Cleanup(member.Kill)
			member.Binary = filepath.Join(member.Dir, "etcd")
			harness.Execute(t, "cp", etcd, harness.MustValue(harness.Tool("etcdctl"))(t), File(t, runtime.GOARCH), member.Dir)
			harness.Execute(t, "mv", filepath.Join(member.Dir, "etcd-3.6"), member.Binary)
			return nil
		}))(t)
	client := harness.MustValue(members[0].Client())(t)
	defer client.Close()
	client.SetEndpoints(members[0].ClientURL, members[1].ClientURL, members[2].ClientURL)

	// The second time is an update of Keelson.
	for i, heading := range []string{"Replacing the file", "Replacing the file", "Going back"} {
		stop := write(t, client, fmt.Sprint(i, "/"))
		for _, member := range members {
			before := len(member.Log())
			follow(t, member, heading)
			if got := strings.Contains(member.Log()[before:], "keelson-version"); got != (heading != "Going back") {
				t.Fatalf("after %q, %s logs\n%s", heading, member.Name, member.Log()[before:])
			}
		}
		expectWrites(t, client, members, stop())
	}
}

// follow runs a section's commands on a member's machine, whose /usr/local/bin is the member's folder.
func follow(t *testing.T, member *harness.Server, heading string) {
	archive := strings.TrimSuffix(filepath.Base(File(t, runtime.GOARCH)), ".tar.gz")
	places := strings.NewReplacer("/usr/local/bin", member.Dir, "keelson-VERSION-linux-amd64", archive)
	for _, line := range harness.DocumentedCommands(t, "installers.md", heading) {
		line, restart := strings.CutSuffix(places.Replace(line), " && systemctl restart etcd")
		command := exec.Command("timeout", "120", "sh", "-ec", line)
		command.Dir = member.Dir
		command.Env = []string{"PATH=" + member.Dir + ":/usr/bin:/bin", "ETCDCTL_ENDPOINTS=" + member.ClientURL,
			"ETCDCTL_CACERT=" + member.TLS.CAFile, "ETCDCTL_CERT=" + member.TLS.ClientCert, "ETCDCTL_KEY=" + member.TLS.ClientKey}
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
		if restart {
			harness.Must(t, member.Restart())
		}
	}
}

// write puts keys until the returned function is called, which returns the acknowledged ones.
func write(t *testing.T, client *clientv3.Client, prefix string) (stop func() []string) {
	ctx, cancel := context.WithCancel(t.Context())
	var keys []string
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			key := fmt.Sprint(prefix, i)
			attempt, done := context.WithTimeout(ctx, 3*time.Second)
			if _, err := client.Put(attempt, key, key); err == nil {
				keys = append(keys, key)
			}
			done()
			time.Sleep(10 * time.Millisecond)
		}
	})
	return func() []string {
		cancel()
		writer.Wait()
		return keys
	}
}

func expectWrites(t *testing.T, client *clientv3.Client, members []*harness.Server, keys []string) {
	all := harness.MustValue(client.Get(t.Context(), "", clientv3.WithPrefix()))(t)
	stored := map[string]string{}
	for _, kv := range all.Kvs {
		stored[string(kv.Key)] = string(kv.Value)
	}
	for _, key := range keys {
		if stored[key] != key {
			t.Fatalf("the acknowledged key %s is lost", key)
		}
	}
	hashes := map[uint32]bool{}
	for _, member := range members {
		harness.Eventually(t, func() error {
			response, err := client.HashKV(t.Context(), member.ClientURL, all.Header.Revision)
			if err == nil {
				hashes[response.Hash] = true
			}
			return err
		})
	}
	if len(keys) == 0 || len(hashes) != 1 {
		t.Fatalf("%d writes were acknowledged, and the members' hashes are %v", len(keys), hashes)
	}
}
