package flags

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// startWithEndpoint uses the harness's flags for etcd, because --backend conflicts with --endpoint.
func startWithEndpoint(t *testing.T, endpoint string, flags ...string) (*harness.Server, *clientv3.Client) {
	server := harness.Start(t, harness.Options{Kind: harness.Etcd, Binary: harness.MustValue(harness.KeelsonBinary())(t),
		Flags: append(flags, "--endpoint="+endpoint)})
	return server, harness.Connect(t, server)
}

func newDatabase(t *testing.T) (*harness.PostgresServer, string) {
	postgres := harness.MustValue(harness.SharedPostgres())(t)
	return postgres, harness.MustValue(postgres.CreateDatabase())(t)
}

func TestEmulatedVersion(t *testing.T) {
	t.Parallel()
	server, client := startWithEndpoint(t, "sqlite", "--emulated-etcd-version=3.5.13")
	if version := harness.MustValue(client.Status(bounded(t), server.ClientURL))(t).Version; version != "3.5.13" {
		t.Fatalf("Status reports %s", version)
	}
}

func TestSlowSQLLog(t *testing.T) {
	t.Parallel()
	_, url := newDatabase(t)
	for _, c := range []struct{ endpoint, threshold, warning, level string }{
		{"sqlite", "1ns", "1h", "info"}, {url, "1ns", "1ns", "warn"}, {"sqlite", "1h", "1ns", ""}, {"sqlite", "0", "0", ""},
	} {
		server, client := startWithEndpoint(t, c.endpoint,
			"--slow-sql-threshold="+c.threshold, "--slow-sql-warning-threshold="+c.warning)
		overwrite(t, client, 1, "confidential")
		harness.Must(t, server.Stop())
		level := ""
		if match := regexp.MustCompile(`"level":"(\w+)".*Slow SQL.*append`).FindStringSubmatch(server.Log()); match != nil {
			level = match[1]
		}
		if level != c.level || strings.Contains(server.Log(), "confidential") {
			t.Errorf("%+v: logged at level %q, or with the value", c, level)
		}
	}
}

func TestConnectionLifetime(t *testing.T) {
	t.Parallel()
	postgres, url := newDatabase(t)
	_, client := startWithEndpoint(t, url, "--datastore-connection-max-lifetime=500ms")
	query := func(sql string) string {
		overwrite(t, client, 5, "value")
		harness.MustValue(client.Get(bounded(t), "key"))(t)
		return strings.TrimSpace(harness.MustValue(postgres.Exec(harness.DatabaseOf(url), sql))(t))
	}
	const count = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND application_name = 'keelson'"
	harness.Await(t, "four connections", func() bool { return query(count) == "4" })
	older := fmt.Sprintf("%s AND backend_start < '%s'", count, query("SELECT now()"))
	harness.Await(t, "their replacement", func() bool { return query(older) == "0" })
}

func TestPollInterval(t *testing.T) {
	t.Parallel()
	_, url := newDatabase(t)
	server, _ := startWithEndpoint(t, url, "--datastore-poll-interval=1ms", "--slow-sql-threshold=1ns")
	// The default interval allows far fewer within the timeout.
	harness.Await(t, "300 polls", func() bool { return strings.Count(server.Log(), "log_head") >= 300 })
}

func TestKineCompaction(t *testing.T) {
	t.Parallel()
	server, client := startWithEndpoint(t, "sqlite",
		"--compact-interval=200ms", "--compact-interval-jitter=50", "--compact-min-retain=10")
	oldest := overwrite(t, client, 30, "value") - 10
	harness.Must(t, server.AwaitLog(fmt.Sprintf(`completed auto periodic compaction","revision":%d,`, oldest), harness.Timeout))
	harness.MustValue(client.Get(bounded(t), "key", clientv3.WithRev(oldest)))(t)
	period := harness.MustValue(time.ParseDuration(regexp.MustCompile(`"compact-period":"(.*?)"`).FindStringSubmatch(server.Log())[1]))(t)
	if jitter := (period - 200*time.Millisecond).Abs(); jitter == 0 || jitter > 100*time.Millisecond {
		t.Errorf("the period is %s", period)
	}
}

func TestCompactBatchSize(t *testing.T) {
	t.Parallel()
	_, client := startWithEndpoint(t, "sqlite", "--compact-batch-size=20", "--compaction-sleep-interval=300ms")
	revision := overwrite(t, client, 30, "value")
	started := time.Now()
	harness.MustValue(client.Compact(bounded(t), revision, clientv3.WithCompactPhysical()))(t)
	if took := time.Since(started); took < 300*time.Millisecond {
		t.Errorf("compaction took %s, less than one pause", took)
	}
}

// libpq took the rest of a password with @ and / for the host and database, and its error quoted them.
func TestUnescapedPasswordsAreNotShown(t *testing.T) {
	t.Parallel()
	postgres, _ := newDatabase(t)
	socket := strings.ReplaceAll(t.TempDir(), "/", "%2F")
	for _, url := range []string{postgres.URL("s3cret@h"), "postgres://u:p@" + socket + "s3cret/x@h", "password=a s3cret"} {
		server := harness.MustValue(harness.Prepare(harness.Options{Kind: harness.Postgres, Dir: t.TempDir(), Database: url}))(t)
		err := server.Start()
		server.Kill()
		output, _ := run(t, server.Binary, "migrate", "--from=postgres:"+url, "--to=snapshot:out")
		for _, text := range []string{server.Log(), output} {
			if err == nil || strings.Contains(text, "s3cret") || !strings.Contains(text, "***") && !strings.Contains(text, "keyword=value") {
				t.Errorf("%s: %s", url, text)
			}
		}
	}
}
