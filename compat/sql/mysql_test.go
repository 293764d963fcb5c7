package sql

import (
	"crypto/x509/pkix"
	"fmt"
	"math/rand/v2"
	"os"
	osexec "os/exec"
	"path/filepath"
	"sort"
	"strconv"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
)

func TestMySQLLinearizable(t *testing.T) { linearizableOn(t, harness.MySQL) }

// The C++ tests of the log's contract, with a real server in place of a shared SQLite file.
func TestMySQLContract(t *testing.T) {
	t.Parallel()
	command := osexec.Command(harness.MustValue(harness.TestBinary("tests/backends/contract/backends_contract_test"))(t), "--gtest_filter=*/Shared")
	command.Env = append(command.Environ(), "KEELSON_CONTRACT_MYSQL="+harness.MustValue(harness.NewSharedURL(harness.MySQL))(t))
	if out, err := command.CombinedOutput(); err != nil || !strings.Contains(string(out), "LeaderlessLog") {
		t.Fatalf("%v\n%s", err, out)
	}
}

func TestMySQLDroppedConnectionIsReplaced(t *testing.T) {
	t.Parallel()
	dropEachConnection(t, newClusterOn(t, harness.MySQL, connectionsPerInstance-1)) // none listens
}

// The server committed the batch of a client that had gone, without moving the head. No append succeeded afterwards.
//
//keelson:ci
func TestMySQLAppendOutlivesItsConnection(t *testing.T) {
	t.Parallel()
	c := newClusterOn(t, harness.MySQL, 1)
	one := c.instances[0]
	release := c.holdMySQL("SELECT * FROM keelson_log WHERE seq > 1000000 FOR UPDATE") // the gap after the last row
	go func() { _, _ = one.put(t.Context(), "key", "in doubt") }()
	harness.Await(t, "the insert waits for the lock", func() bool {
		return c.ask("SELECT count(*) FROM information_schema.processlist WHERE info LIKE 'INSERT INTO keelson_log %' AND time > 0") != "0"
	})
	one.proxy.DropServerSide(0)
	release()
	harness.Await(t, "the append is committed", func() bool { return c.ask("SELECT count(*) FROM keelson_log WHERE commands LIKE '%in doubt%'") == "1" })
	harness.Must(t, harness.Expect(c.ask("SELECT max(l.seq) = max(h.seq) FROM keelson_log l, keelson_log_head h") == "1", "the head has not moved"))
}

// bumpByOne appends a batch in a transaction of several packets. Its error has the command's output.
func bumpByOne(t *testing.T, url string) error {
	binary, err := harness.KeelsonBinary()
	if err != nil {
		return err
	}
	if out, err := osexec.CommandContext(t.Context(), binary, "bump-revision", "--by=1", "--backend-url="+url).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// batches returns how many the log has had. The statements of `prepare` run first.
func (c *cluster) batches(prepare string) int {
	return harness.MustValue(strconv.Atoi(c.ask(prepare + "SELECT seq FROM keelson_log_head")))(c.t)
}

// The lowest limit that admits the COMMIT makes the statement after it fail.
func TestMySQLReportsACommitWhateverFollowsIt(t *testing.T) {
	t.Parallel()
	server := harness.StartMySQL(t)
	url := harness.MustValue(server.CreateDatabase())(t)
	c := emptyCluster(t, server, url)
	c.grow(1)
	harness.Must(t, c.instances[0].Process.Stop())

	const highest = 255
	lowest := 1 + sort.Search(highest, func(index int) bool {
		limit := index + 1 // 0 is no limit
		before := c.batches(fmt.Sprintf("ALTER USER keelson WITH MAX_QUERIES_PER_HOUR %d; FLUSH USER_RESOURCES; ", limit))
		err := bumpByOne(t, url)
		stored := c.batches("") > before
		harness.Must(t, harness.Expect(stored == (err == nil), "with %d statements, stored: %v; error: %v", limit, stored, err))
		return stored
	})
	harness.Must(t, harness.Expect(lowest > 1 && lowest <= highest, "the limit did not decide the outcome"))
}

func TestMySQLDumpIsLoadedUnderLiveInstances(t *testing.T) {
	t.Parallel()
	c := newClusterOn(t, harness.MySQL, 2)
	var text string
	goBack(t, c, func() (err error) { text, err = c.server.Dump(c.database, ""); return err },
		func() error { _, err := c.server.Exec(c.database, text); return err })
}

func TestMySQLRefusalsNameTheSetting(t *testing.T) {
	t.Parallel()
	server := harness.StartMySQL(t, harness.BinaryLog...)
	url := harness.MustValue(server.CreateDatabase())(t)
	expect := func(url, wanted string, flags ...string) {
		t.Helper()
		if text := refusal(t, url, flags...); !strings.Contains(text, wanted) {
			t.Errorf("%q does not say %q", text, wanted)
		}
	}
	for _, c := range []struct{ name, bad, good, wanted string }{
		{"innodb_flush_log_at_trx_commit", "2", "1", "set innodb_flush_log_at_trx_commit=1"},
		{"sync_binlog", "0", "1", "set sync_binlog=1"},
		{"max_allowed_packet", "4194304", "16777216", "set max_allowed_packet=9M"},
		{"binlog_format", "STATEMENT", "ROW", "set binlog_format=ROW"},
		{"read_only", "ON", "OFF", "it is a replica"},
	} {
		harness.MustValue(server.Exec("mysql", fmt.Sprintf("SET GLOBAL %s = %s", c.name, c.bad)))(t)
		expect(url, c.wanted)
		harness.MustValue(server.Exec("mysql", fmt.Sprintf("SET GLOBAL %s = %s", c.name, c.good)))(t)
	}
	expect(url, "set max_allowed_packet=20M", "--max-request-bytes=10485760")
	expect(strings.Replace(url, "s3cret", "s3cret2", 1), "Access denied")
	expect(harness.MySQLURL("kmissing", server.Port), "Unknown database")
	harness.MustValue(server.Exec(harness.DatabaseOf(url), "CREATE TABLE kine (id INT)"))(t)
	expect(url, "import it with `keelson migrate`")
}

//keelson:ci
func TestMySQLOverTLS(t *testing.T) {
	t.Parallel()
	files, others := harness.MustValue(harness.NewTLS(t.TempDir()))(t), harness.MustValue(harness.NewTLS(t.TempDir()))(t)
	var withoutTLS []string
	if !harness.OracleMySQL() { // which lacks the option
		withoutTLS = []string{"--skip-ssl"} // since 11.4, MariaDB too creates a certificate by itself
	}
	server := harness.StartMySQL(t, withoutTLS...)
	plain := harness.MustValue(server.CreateDatabase())(t)
	url, _, _ := strings.Cut(plain, "?")
	if withoutTLS != nil {
		text := refusal(t, url+"?tls=skip-verify")
		harness.Must(t, harness.Expect(strings.Contains(text, "TLS") || strings.Contains(text, "SSL"), "without TLS: %s", text))
	}
	harness.Must(t, server.UseTLS(files))
	client := []string{"--backend-cert-file=" + files.ClientCert, "--backend-key-file=" + files.ClientKey}
	flags := append([]string{"--backend-ca-file=" + files.CAFile}, client...)
	harness.Start(t, harness.Options{Kind: harness.MySQL, Database: url, Flags: flags})
	for wanted, text := range map[string]string{
		"certificate":   refusal(t, url, append([]string{"--backend-ca-file=" + others.CAFile}, client...)...),
		"Access denied": refusal(t, plain),
	} {
		harness.Must(t, harness.Expect(strings.Contains(text, wanted), "%q does not say %q", text, wanted))
	}
	// Without a CA, Connector/C 3.4 accepted any certificate at 127.0.0.1.
	text := refusal(t, url+"?tls=true", client...)
	harness.Must(t, harness.Expect(strings.Contains(text, "certificate"), "without a CA: %s", text))
}

// The manual recommends this host, because Connector/C 3.4 checks no name at 127.0.0.1.
func TestMySQLVerifiesTheCertificateAtLocalhost(t *testing.T) {
	t.Parallel()
	files, others := harness.MustValue(harness.NewTLS(t.TempDir()))(t), harness.MustValue(harness.NewTLS(t.TempDir()))(t)
	server := harness.StartMySQL(t)
	url, _, _ := strings.Cut(harness.MustValue(server.CreateDatabase())(t), "?")
	url = strings.Replace(url, "127.0.0.1", "localhost", 1)
	trusting := func(authority *harness.TLS) []string {
		return []string{"--backend-ca-file=" + authority.CAFile, "--backend-cert-file=" + files.ClientCert, "--backend-key-file=" + files.ClientKey}
	}
	harness.Must(t, server.UseTLS(files))
	harness.Must(t, harness.Start(t, harness.Options{Kind: harness.MySQL, Database: url, Flags: trusting(files)}).Stop())
	text := refusal(t, url, trusting(others)...)
	harness.Must(t, harness.Expect(strings.Contains(text, "certificate"), "with another CA: %s", text))

	misnamed := harness.MustValue(files.Issue(pkix.Name{CommonName: "db.example"}, "db.example"))(t)
	server.Options = append(server.Options, "--ssl-cert="+misnamed.Cert, "--ssl-key="+misnamed.Key)
	harness.Must(t, server.Restart())
	text = strings.ToLower(refusal(t, url, trusting(files)...))
	isAboutTheName := strings.Contains(text, "certificate") || strings.Contains(text, "hostname")
	harness.Must(t, harness.Expect(isAboutTheName, "with another name: %s", text))
}

// The largest batch consists of bytes that all need an escape, under server defaults that would break Keelson's statements.
func TestMySQLWithUnusualDefaults(t *testing.T) {
	t.Parallel()
	server := harness.StartMySQL(t, "--sql-mode=ANSI,NO_BACKSLASH_ESCAPES", "--autocommit=0", "--default-storage-engine=MyISAM",
		"--transaction-isolation=SERIALIZABLE", "--max-allowed-packet=9M", "--completion-type=CHAIN")
	c := emptyCluster(t, server, harness.MustValue(server.CreateDatabase())(t))
	c.grow(1)
	value := strings.Repeat("\x00'\\\n", 1_500_000/4)
	results := make(chan error)
	const writers = 16
	for i := range writers {
		go func() { // on a slow machine, the last ones time out
			results <- harness.Poll(harness.Timeout, func() error {
				_, err := c.instances[0].put(t.Context(), fmt.Sprint("$1{s}", i), value)
				return err
			})
		}()
	}
	for range writers {
		harness.Must(t, <-results)
	}
	log := c.instances[0].Process.Log()
	harness.Must(t, harness.Expect(!strings.Contains(log, "the database rejects writes"), "a batch was refused: %s", log))
	harness.Await(t, "a checkpoint is saved", func() bool { return c.ask("SELECT count(*) > 0 FROM keelson_kv") == "1" })
	c.grow(2)
	harness.Must(t, c.equalHashes(harness.MustValue(c.awaitAll())(t)))
}

// The server may reject the write, wait for space or abort, so the test ends with a restart of it.
func TestMySQLOnAFullDisk(t *testing.T) {
	t.Parallel()
	server := harness.StartMySQL(t)
	harness.Must(t, server.Stop())
	data := filepath.Join(server.Folder, "data")
	harness.Must(t, os.Rename(data, data+".old"))
	volume := harness.MountVolume(t, data, 1<<30)
	harness.Must(t, osexec.Command("cp", "-a", "--sparse=never", data+".old/.", data).Run())
	harness.Must(t, server.Start())
	c := emptyCluster(t, server, harness.MustValue(server.CreateDatabase())(t))
	c.grow(2)
	one, value := c.instances[0], strings.Repeat("v", 100_000)
	harness.MustValue(one.put(t.Context(), "key0", value))(t)

	harness.Must(t, volume.Fill())
	written := 1
	for ; written < 1000; written++ {
		if _, err := one.put(t.Context(), fmt.Sprint("key", written), value); err != nil {
			break
		}
	}
	harness.Must(t, harness.Expect(written < 1000, "the disk is not full"))
	harness.Must(t, volume.Free())
	server.Kill()
	harness.Must(t, server.Start())
	c.grow(3)
	revision := harness.MustValue(c.awaitAll())(t)
	harness.Must(t, harness.Expect(revision < 2000, "the revision was bumped to %d", revision))
	harness.Must(t, c.equalHashes(revision))
	for i := range written {
		found := harness.MustValue(c.instances[2].KV.Range(t.Context(), &pb.RangeRequest{Key: fmt.Append(nil, "key", i)}))(t)
		harness.Must(t, harness.Expect(found.Count == 1, "the acknowledged write %d is lost", i))
	}
}

// Every engine stores a role whose name exceeds the size of an index entry.
func TestALongRoleNameBlocksNoCheckpoint(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Postgres, harness.MySQL} {
		c := newClusterOn(t, kind, 1)
		name := make([]byte, 6000)
		for i := range name {
			name[i] = byte('a' + rand.IntN(26))
		}
		harness.MustValue(pb.NewAuthClient(c.instances[0].Conn).RoleAdd(t.Context(), &pb.AuthRoleAddRequest{Name: string(name)}))(t)
		// A bump also asks for a checkpoint.
		process := c.instances[0].Process
		if out, err := osexec.Command(process.Binary, "bump-revision", "--by=500", "--backend-url="+process.Database).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		harness.Must(t, process.AwaitLog("saved snapshot", harness.Timeout))
		c.grow(2)
		harness.MustValue(pb.NewAuthClient(c.instances[1].Conn).RoleGet(t.Context(), &pb.AuthRoleGetRequest{Role: string(name)}))(t)
		revision := harness.MustValue(c.awaitAll())(t)
		harness.Must(t, harness.Expect(revision > 500 && revision < 1000, "revision %d after a bump by 500", revision))
	}
}
