package isolation

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

func keelson(t *testing.T, arguments ...string) (string, error) {
	output, err := exec.Command(harness.MustValue(harness.KeelsonBinary())(t), arguments...).CombinedOutput()
	return string(output), harness.Expect(err == nil, "%v: %s", err, output)
}

func expectText(t *testing.T, output, wanted string) {
	t.Helper()
	harness.Must(t, harness.Expect(strings.Contains(output, wanted), "the output lacks %q:\n%s", wanted, output))
}

func TestRestoreOfATenant(t *testing.T) {
	t.Parallel()
	backups := "--backup-url=" + t.TempDir()
	source := harness.Start(t, harness.Options{Kind: harness.Native, Flags: []string{backups}})
	c := harness.Connect(t, source)
	for i := range 20 {
		harness.Must(t, put(t, c, fmt.Sprint("/a/pods/shop/", i), 100))
	}
	harness.Eventually(t, func() error { return errorOf(keelson(t, "backup", "now", "--endpoint="+source.ClientURL)) })
	restore := func(s *harness.Server, flags ...string) (string, error) {
		return keelson(t, append([]string{"restore", backups, "--to-revision=21", "--endpoint=" + s.ClientURL}, flags...)...)
	}
	count := func(c *clientv3.Client, prefix string) int64 {
		return harness.MustValue(c.Get(t.Context(), prefix, clientv3.WithPrefix(), clientv3.WithCountOnly()))(t).Count
	}

	t.Run("keeps to the rates of a younger store", func(t *testing.T) {
		s := harness.Start(t, newQuotaFile(t, "{prefix: /a/, writes-per-second: 50, burst: 1, bytes-per-second: 300}").options(harness.Memory))
		expectText(t, harness.MustValue(restore(s, "--prefix=/a/"))(t), "warning: the server's revision 1 is lower than the backup's 21")
		awaitMetric(t, s, quotaSeries("used", "keys", "/a/"), 20)
	})
	t.Run("writes nothing unless all fits", func(t *testing.T) {
		s := harness.Start(t, newQuotaFile(t, `{prefix: "/*/", keys: 20, bytes: 2050}`).options(harness.Memory))
		c := harness.Connect(t, s)
		harness.Must(t, put(t, c, "/a/later", 100))
		for _, dryRun := range []string{"--dry-run=true", "--dry-run=false"} {
			output, err := restore(s, "--prefix=/a/", dryRun)
			expectText(t, output, "/a/ would need 21 keys, but its quota is 20; /a/ would need 2100 bytes")
			harness.Must(t, harness.Expect(err != nil && count(c, "/a/") == 1, "%s: %d keys, %v", dryRun, count(c, "/a/"), err))
		}
		expectText(t, harness.MustValue(restore(s, "--prefix=/a/", "--prune"))(t), "create 20, replace 0, unchanged 0, skip 0, conflict 0, delete 1.")
	})
	t.Run("deletes no more than its writes need", func(t *testing.T) {
		s := harness.Start(t, newQuotaFile(t, "{prefix: /a/, keys: 21}").options(harness.Memory))
		c := harness.Connect(t, s)
		harness.Must(t, errors.Join(put(t, c, "/a/x", 10), put(t, c, "/a/y", 10)))
		expectText(t, harness.MustValue(restore(s, "--prefix=/a/", "--prune"))(t), "delete    /a/x\ncreate    /a/pods/shop/9\ndelete    /a/y\n")
	})
	t.Run("deletes nothing if the store is full", func(t *testing.T) {
		s := harness.Start(t, harness.Options{Kind: harness.Memory, Flags: []string{"--quota-backend-bytes=1048576"}})
		c := harness.Connect(t, s)
		harness.Must(t, put(t, c, "/a/later", 100))
		harness.Must(t, harness.Expect(put(t, c, "/large", 1<<20+1<<10) != nil, "the quota admitted a larger write"))
		output, err := restore(s, "--prefix=/a/", "--prune")
		expectText(t, output, "database space exceeded")
		harness.Must(t, harness.Expect(err != nil && count(c, "/a/later") == 1, "the key is gone: %s", output))
	})
	t.Run("prunes only the selection", func(t *testing.T) {
		for _, s := range []*harness.Server{source, harness.Start(t, harness.Options{Kind: harness.Etcd})} {
			c := harness.Connect(t, s)
			for first := 0; first < 1100; first += 100 { // more than a page
				var puts []clientv3.Op
				for i := range 100 {
					puts = append(puts, clientv3.OpPut(fmt.Sprint("/a/secrets/shop/", first+i), ""))
				}
				harness.MustValue(c.Txn(t.Context()).Then(puts...).Commit())(t)
			}
			harness.Must(t, errors.Join(put(t, c, "/a/pods/other/0", 100), put(t, c, "/ab/pods/shop/0", 100)))
			output, _ := restore(s, "--prefix=/a", "--prune")
			expectText(t, output, "must end with a slash")
			expectText(t, harness.MustValue(restore(s, "--prefix=/a/", "--prune", "--dry-run"))(t), "delete 1101.")
			expectText(t, harness.MustValue(restore(s, "--namespace=shop", "--etcd-prefix=/a", "--prune"))(t), "delete 1100.")
			output = harness.MustValue(restore(s, "--prefix=/a/", "--prune"))(t)
			harness.Must(t, harness.Expect(count(c, "/a/") == 20 && count(c, "/ab/") == 1 && !strings.Contains(output, "warning"), "%s: %s", s.Kind, output))
		}
	})
}
