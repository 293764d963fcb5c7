package sql

import (
	"bytes"
	"fmt"
	"os"
	osexec "os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/encryption"
	"keelson/compat/harness"
)

// saveCheckpoint gets all earlier writes into the checkpoint, with bumps. A bump compacts, and asks for a checkpoint, which
// may start before the bump is applied.
func (c *cluster) saveCheckpoint() {
	c.t.Helper()
	process := c.instances[0].Process
	saved := "SELECT applied_seq > " + c.ask("SELECT seq FROM keelson_log_head") + " FROM keelson_checkpoint"
	harness.Await(c.t, "a checkpoint is saved", func() bool {
		harness.Must(c.t, bumpByOne(c.t, process.Database))
		return harness.Poll(time.Second, func() error { return harness.Expect(c.ask(saved) == "1", "not saved") }) == nil
	})
}

// Values were escaped with backslashes, for the character set that Keelson asked for in the handshake. A server that used
// another read them as SQL, or stored other bytes.
func TestMySQLStoresEveryPairOfBytesInAnyCharacterSet(t *testing.T) {
	t.Parallel()
	var pairs []byte
	for pair := range 1 << 16 {
		pairs = append(pairs, byte(pair>>8), byte(pair))
	}
	// Short values have another form in a statement.
	values := [][]byte{pairs, {}, []byte("\xbf' OR '"), []byte("\xe4\xb8\xad\\"), []byte("\x00\x81")}
	server := harness.StartMySQL(t, "--loose-skip-character-set-client-handshake", "--character-set-server=gbk")
	for name, settings := range map[string]string{
		"gbk":     "init_connect = '', GLOBAL sql_mode = ''",
		"big5":    "init_connect = 'SET NAMES big5', GLOBAL sql_mode = 'NO_BACKSLASH_ESCAPES'",
		"sjis":    "init_connect = 'SET NAMES sjis', GLOBAL sql_mode = 'ANSI'",
		"utf8mb4": "init_connect = 'SET CHARACTER SET utf8mb4', GLOBAL sql_mode = 'NO_BACKSLASH_ESCAPES'",
		"latin1":  "init_connect = 'SET NAMES latin1; SET character_set_results = utf16', GLOBAL sql_mode = ''",
	} {
		t.Run(name, func(t *testing.T) {
			harness.MustValue(server.Exec("mysql", "SET GLOBAL "+settings))(t)
			c := emptyCluster(t, server, harness.MustValue(server.CreateDatabase())(t))
			c.grow(2)
			key := func(i int) []byte { return append([]byte{byte(i)}, values[i]...) }
			expectValues := func(one *instance) {
				for i, value := range values {
					found := harness.MustValue(one.KV.Range(t.Context(), &pb.RangeRequest{Key: key(i)}))(t).Kvs
					harness.Must(t, harness.Expect(len(found) == 1 && bytes.Equal(found[0].Value, value), "value %d differs", i))
				}
			}
			for i, value := range values {
				harness.MustValue(c.instances[0].KV.Put(t.Context(), &pb.PutRequest{Key: key(i), Value: value}))(t)
			}
			expectValues(c.instances[1]) // from the log
			harness.Must(t, c.instances[1].Process.Stop())
			c.saveCheckpoint()
			c.grow(3)
			expectValues(c.instances[2]) // from the checkpoint
		})
	}
}

// read_only does not stop a privileged user, and a global transaction_read_only does not stop an open session. Heartbeats
// and checkpoints were still written.
func TestMySQLIsNotWrittenWhileReadOnly(t *testing.T) {
	t.Parallel()
	server := harness.StartMySQL(t)
	harness.MustValue(server.Exec("mysql", "GRANT ALL ON *.* TO keelson"))(t)
	ways := map[string]string{"SET GLOBAL read_only = %d": "is read-only", "SET GLOBAL tx_read_only = %d": "is read-only"}
	if harness.OracleMySQL() {
		ways = map[string]string{"SET GLOBAL read_only = %d": "is read-only", "SET GLOBAL transaction_read_only = %d": "is read-only",
			"SET GLOBAL super_read_only = %[1]d, GLOBAL read_only = %[1]d": "is read-only", "ALTER DATABASE READ ONLY = %d": "read only mode"}
	}
	url := harness.MustValue(server.CreateDatabase())(t)
	for statement, message := range ways {
		c := emptyCluster(t, server, url)
		c.grow(1)
		one := c.instances[0]
		harness.MustValue(c.awaitAll())(t)
		const content = "SELECT seq FROM keelson_log_head; SELECT id, heartbeat FROM keelson_instances; SELECT * FROM keelson_lock"
		first := c.ask(content)
		harness.Await(t, "a heartbeat is written", func() bool { return c.ask(content) != first })
		c.ask(fmt.Sprintf(statement, 1))
		harness.Must(t, one.Process.AwaitLog(message, harness.Timeout))
		before := c.ask(content)
		harness.Must(t, one.Process.Stop())
		harness.Must(t, harness.Expect(c.ask(content) == before, "the tables changed under %s", statement))
		c.ask(fmt.Sprintf(statement, 0))
	}
	server.Options = append(server.Options, "--innodb-read-only")
	harness.Must(t, server.Restart())
	text := refusal(t, url)
	harness.Must(t, harness.Expect(strings.Contains(text, "read_only"), "under innodb_read_only: %s", text))
}

// A dump names the definer of a view, which another user may not create.
func TestMySQLDumpIsLoadedByAnotherUser(t *testing.T) {
	t.Parallel()
	c := newClusterOn(t, harness.MySQL, 1)
	server := c.server.(*harness.MySQLServer)
	const views = "SELECT count(*) FROM information_schema.views WHERE table_schema = DATABASE()"
	harness.Must(t, harness.Expect(c.ask(views) == "0", "a new store has a view"))
	// As earlier releases left a store.
	c.ask("CREATE DEFINER = keelson VIEW keelson_kv_live AS SELECT value FROM keelson_kv; DROP INDEX revisions ON keelson_kv")
	c.grow(2)
	harness.Must(t, harness.Expect(c.ask("SHOW INDEX FROM keelson_kv WHERE key_name = 'revisions'") != "", "the index is missing"))
	dump := harness.MustValue(server.Dump(c.database, ""))(t)
	c.ask("CREATE DATABASE restored; CREATE USER owner; GRANT ALL ON restored.* TO owner")
	load := osexec.Command("mariadb", "--no-defaults", "--user=owner", "--socket="+server.Socket(), "restored")
	load.Stdin = strings.NewReader(dump)
	if out, err := load.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// filledMySQL has one instance, whose Secrets exceed the database's cache.
func filledMySQL(t *testing.T, keys, valueBytes int) *cluster {
	server := harness.StartMySQL(t, "--innodb-buffer-pool-size=8M")
	c := emptyCluster(t, server, harness.MustValue(server.CreateDatabase())(t))
	c.grow(1)
	value := make([]byte, valueBytes)
	var txn pb.TxnRequest
	for i := range keys {
		put := &pb.PutRequest{Key: fmt.Append(nil, "/registry/secrets/default/", i), Value: value}
		txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
		if len(txn.Success)*valueBytes >= 500_000 || i == keys-1 {
			harness.MustValue(c.instances[0].KV.Txn(t.Context(), &txn))(t)
			txn.Success = nil
		}
	}
	return c
}

// bytesRead is what InnoDB has read from its files.
func (c *cluster) bytesRead() int {
	return harness.MustValue(strconv.Atoi(strings.Fields(c.ask("SHOW GLOBAL STATUS LIKE 'Innodb_data_read'"))[1]))(c.t)
}

// Each step of 1 MiB measured the next 2,000 values, which MySQL has to read for that.
func TestMySQLReencryptionReadsEachValueAFewTimes(t *testing.T) {
	t.Parallel()
	const keys, valueBytes = 800, 50_000
	c := filledMySQL(t, keys, valueBytes)
	c.saveCheckpoint()
	config := filepath.Join(t.TempDir(), "encryption.yaml")
	keyring := encryption.Configuration(encryption.NewKey("aesgcm", "first"), encryption.Key{})
	harness.Must(t, os.WriteFile(config, []byte(keyring), 0o600))
	before, process := c.bytesRead(), c.instances[0].Process
	process.Flags = append(process.Flags, "--encryption-config="+config)
	harness.Must(t, process.Restart())
	harness.Await(t, "all is encrypted", func() bool {
		return strings.Contains(process.Log(), "all stored data matches the encryption configuration")
	})
	read := c.bytesRead() - before
	harness.Must(t, harness.Expect(read < 12*keys*valueBytes, "the database read %d bytes", read))
}

// To remove one row, a checkpoint measured all values, and its DELETE scanned the table.
func TestMySQLCompactionReadsOnlyWhatItRemoves(t *testing.T) {
	t.Parallel()
	const keys, valueBytes = 4000, 5000 // values of this size are stored within the primary key
	c := filledMySQL(t, keys, valueBytes)
	one := c.instances[0]
	harness.MustValue(one.put(t.Context(), "changed", "old"))(t)
	harness.Await(t, "the log is truncated", func() bool {
		c.saveCheckpoint()
		return c.ask("SELECT count(*) FROM keelson_log WHERE instance <> 0") == "0"
	})
	old := c.ask("SELECT main FROM keelson_kv WHERE `key` = 'changed'")
	harness.Await(t, "the deleted batches are purged", func() bool {
		return c.ask("SELECT count FROM information_schema.innodb_metrics WHERE name = 'trx_rseg_history_len'") == "0"
	})
	before := c.bytesRead()
	harness.MustValue(one.put(t.Context(), "changed", "new"))(t)
	harness.Await(t, "the old row is removed", func() bool {
		c.saveCheckpoint()
		return c.ask("SELECT count(*) FROM keelson_kv WHERE main = "+old) == "0"
	})
	read := c.bytesRead() - before
	harness.Must(t, harness.Expect(read < keys*valueBytes/4, "the database read %d bytes", read))
}
