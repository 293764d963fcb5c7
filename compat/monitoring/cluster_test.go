package monitoring

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"

	"keelson/compat/harness"
)

// serverOptions turn on all that the dashboard shows: TLS, and backups into `backups`.
func serverOptions(t *testing.T, kind harness.Kind, backups string) harness.Options {
	t.Helper()
	certificates, err := harness.NewTLS(t.TempDir())
	harness.Must(t, err)
	return harness.Options{Kind: kind, Dir: t.TempDir(), TLS: certificates, Flags: []string{
		"--backup-url=" + backups, "--backup-schedule=5s", "--backup-archive-interval=200ms"}}
}

// addMetricsURL gives a server that is not running yet its --listen-metrics-urls, and returns the address.
func addMetricsURL(t *testing.T, server *harness.Server) string {
	t.Helper()
	address := harness.FreeAddress(t)
	server.Flags = append(slices.Clone(server.Flags), "--listen-metrics-urls=http://"+address)
	return address
}

// repeat calls `step` until the test ends. Errors are expected during faults, and show as missing data otherwise.
func repeat(t *testing.T, pause time.Duration, step func(context.Context)) {
	harness.NewWorkers(t).Repeat(pause, func(ctx context.Context, _ int) {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		step(ctx)
	})
}

// startLoad writes and reads a Kubernetes object until the test ends.
func startLoad(t *testing.T, client *clientv3.Client) {
	const key = "/registry/pods/default/web"
	repeat(t, 100*time.Millisecond, func(ctx context.Context) { _, _ = client.Put(ctx, key, "pod") })
	repeat(t, 100*time.Millisecond, func(ctx context.Context) { _, _ = client.Get(ctx, key) })
}

// fill writes until the server's metric `used` has reached 85% of `limit`.
func fill(t *testing.T, server *harness.Server, used, limit string) {
	t.Helper()
	client := harness.Connect(t, server)
	for {
		page, err := server.Metrics()
		harness.Must(t, err)
		value := func(name string) float64 {
			number, err := strconv.ParseFloat(regexp.MustCompile(`(?m)^` + name + ` (.*)$`).FindStringSubmatch(page)[1], 64)
			harness.Must(t, err)
			return number
		}
		if value(used) > 0.85*value(limit) {
			return
		}
		harness.Eventually(t, func() error {
			// Values would be evicted from memory, but each version keeps its key. One key needs only one tombstone.
			_, err := client.Put(t.Context(), "filler/"+strings.Repeat("x", int(value(limit)/50)), "")
			return err
		})
	}
}

// removeFiller frees the space as the runbook says: it deletes and compacts.
func removeFiller(t *testing.T, server *harness.Server) {
	t.Helper()
	client := harness.Connect(t, server)
	harness.Eventually(t, func() error {
		if _, err := client.Delete(t.Context(), "filler/", clientv3.WithPrefix()); err != nil {
			return err
		}
		// A compaction keeps the tombstones of its own revision.
		response, err := client.Put(t.Context(), "after", "")
		if err == nil {
			_, err = client.Compact(t.Context(), response.Header.Revision)
		}
		return err
	})
}

// ruleSelectors are the series selectors in the rules. The promtool cases cannot show that servers export them.
func ruleSelectors(t *testing.T) []string {
	var selectors []string
	for _, r := range shippedRules(t) {
		selectors = append(selectors, regexp.MustCompile(`\b(etcd|grpc_server|keelson|process)_\w+(\{[^}]*\})?`).FindAllString(r.Expr, -1)...)
	}
	return selectors
}

func TestThreeMembers(t *testing.T) {
	t.Parallel()
	backups := filepath.Join(t.TempDir(), "backups")
	harness.Must(t, os.Mkdir(backups, 0o700))
	quotas := harness.TempFile(t, "quotas.yaml", "quotas: [{prefix: '/registry/{resource}/', keys: 2}]")
	var members []*harness.Server // in the order of targets
	var targets []string
	harness.StartCluster(t, serverOptions(t, harness.Native, backups), 3, func(_ int, member *harness.Server) error {
		member.Flags = append(member.Flags, "--quota-backend-bytes=4194304", "--quota-config="+quotas)
		members, targets = append(members, member), append(targets, addMetricsURL(t, member))
		return nil
	})
	s := startStack(t, targets, "")
	client := harness.Connect(t, members[0])
	startLoad(t, client)

	step := func(name string, test func(*testing.T)) {
		if !t.Run(name, test) {
			t.FailNow()
		}
	}
	step("healthy", func(t *testing.T) {
		repeat(t, time.Second, func(ctx context.Context) { _, _ = client.Defragment(ctx, members[0].ClientURL) }) // checkpoints
		checkDashboard(t, s, "keelson")
		s.awaitData(t, slices.DeleteFunc(ruleSelectors(t), func(name string) bool { return strings.HasPrefix(name, "keelson_sql_") })...)
		s.awaitHealthy(t)
		s.await(t, "firing", "page", labels{"alertname": "KeelsonCertificateExpiring", "file": members[0].TLS.ServerCert, "severity": "critical"})
	})
	step("member down and no leader", func(t *testing.T) { loseMembers(t, s, members, targets) })
	step("low space", func(t *testing.T) {
		lowSpace := labels{"alertname": "KeelsonQuotaLowSpace", "instance": targets[0]}
		fill(t, members[0], "etcd_mvcc_db_total_size_in_use_in_bytes", "etcd_server_quota_backend_bytes")
		s.await(t, "firing", "ticket", lowSpace)
		removeFiller(t, members[0])
		s.await(t, "resolved", "ticket", lowSpace)
	})
	step("full prefix", func(t *testing.T) {
		const key = "/registry/pods/default/second"
		full := labels{"alertname": "KeelsonPrefixQuotaLowSpace", "prefix": "/registry/pods/", "limit": "keys"}
		harness.MustValue(client.Put(t.Context(), key, ""))(t)
		s.await(t, "firing", "ticket", full)
		harness.MustValue(client.Delete(t.Context(), key))(t)
		s.await(t, "resolved", "ticket", full)
	})
	step("stale backup", func(t *testing.T) { loseBackupDirectory(t, s, backups) })
	step("healthy again", s.awaitHealthy)
	s.neverFired(t, `KeelsonDatabase`)
}

func loseMembers(t *testing.T, s *stack, members []*harness.Server, targets []string) {
	down := labels{"alertname": "KeelsonMemberDown", "instance": targets[2]}
	noLeader := labels{"alertname": "KeelsonNoLeader", "instance": targets[0]}
	noQuorum := labels{"alertname": "KeelsonQuorumLost"}
	members[2].Kill()
	s.await(t, "firing", "ticket", down)
	s.awaitData(t, `ALERTS{alertname="KeelsonPeerUnreachable"}`, "sum(etcd_server_has_leader) == 2")
	members[1].Kill()
	s.await(t, "firing", "page", noLeader)
	s.await(t, "firing", "page", noQuorum)
	harness.Must(t, harness.StartAll(members[1:]...))
	s.await(t, "resolved", "ticket", down)
	s.await(t, "resolved", "page", noLeader)
	s.await(t, "resolved", "page", noQuorum)
}

// loseBackupDirectory puts a file in the directory's place, which stops root too.
func loseBackupDirectory(t *testing.T, s *stack, backups string) {
	stale := labels{"alertname": "KeelsonBackupStale"}
	lagging := labels{"alertname": "KeelsonBackupArchiveLagging"}
	failing := labels{"alertname": "KeelsonBackupFailing"}
	s.awaitHealthy(t)
	// An exchange leaves no moment in which a server could create the directory anew.
	file := backups + ".file"
	writeFile(t, file, "")
	exchange := func() {
		harness.Must(t, unix.Renameat2(unix.AT_FDCWD, backups, unix.AT_FDCWD, file, unix.RENAME_EXCHANGE))
	}
	exchange()
	// With a five-second schedule, a slow backup could raise the alert too.
	s.awaitData(t, "min(keelson_backup_overdue_seconds) > 5 and min(keelson_backup_age_seconds) > 10")
	s.await(t, "firing", "page", stale)
	s.await(t, "firing", "ticket", lagging)
	s.await(t, "firing", "ticket", failing)
	exchange()
	s.await(t, "resolved", "page", stale)
	s.await(t, "resolved", "ticket", lagging)
	s.await(t, "resolved", "ticket", failing)
}
