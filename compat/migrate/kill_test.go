package migrate

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

// A run that is killed at any moment leaves nothing that counts as a store with data, and the same
// command does it all.
func TestKilledAtAnyMoment(t *testing.T) {
	wanted, snapshot := loadedEtcd(t)
	binary, err := harness.KeelsonBinary()
	harness.Must(t, err)
	rounds := 5
	if harness.Proving() {
		rounds = 60
	}
	for _, kind := range harness.DurableBackends {
		options, place := holder(t, kind)
		killed, whole := 0, false
		for i := 0; i < rounds && !whole; i++ {
			command := exec.Command(binary, "migrate", "--from=snapshot:"+snapshot, "--to="+place, "--bump-revision=0")
			harness.Must(t, command.Start())
			time.Sleep(time.Duration(i*150/rounds) * time.Millisecond)
			_ = command.Process.Kill()
			if command.Wait() != nil {
				killed++
			}
			whole = isWhole(t, place, wanted)
		}
		t.Logf("%s: killed %d times, %t whole", kind, killed, whole)
		if !whole {
			// PostgreSQL may finish the commit of a killed client after isWhole has looked.
			if _, err := migrate("snapshot:"+snapshot, place); err != nil && !isWhole(t, place, wanted) {
				t.Fatal(err)
			}
		}
		onServer(t, options, wanted)
	}
}

// A store of over 32 MiB takes several transactions, so a killed run leaves rows behind.
func TestKilledBetweenTransactions(t *testing.T) {
	options, source := holder(t, harness.Native)
	s := harness.Start(t, options)
	client := harness.MustValue(s.Client())(t)
	for i := range 80 {
		harness.MustValue(client.Put(t.Context(), fmt.Sprint("key", i), strings.Repeat("v", 1<<20)))(t)
	}
	wanted := harness.MustValue(sees(s))(t)
	harness.Must(t, errors.Join(client.Close(), s.Stop()))
	for kind, table := range map[harness.Kind]string{harness.Postgres: "keelson.kv", harness.MySQL: "keelson_kv"} {
		options, place := holder(t, kind)
		server := harness.MustValue(harness.SharedDatabase(kind))(t)
		command := exec.Command(harness.MustValue(harness.KeelsonBinary())(t), "migrate", "--from="+source, "--to="+place, "--bump-revision=0")
		harness.Must(t, command.Start())
		harness.Await(t, "a transaction is committed", func() bool {
			found, _ := server.Exec(harness.DatabaseOf(place), "SELECT 1 FROM "+table+" LIMIT 1") // the table may be missing
			return found == "1"
		})
		_, _ = command.Process.Kill(), command.Wait()
		if !isWhole(t, place, wanted) {
			t.Logf("%s was interrupted", kind)
			harness.Eventually(t, func() error { // until the database has ended the killed session
				_, err := migrate(source, place)
				if err != nil && isWhole(t, place, wanted) {
					return nil
				}
				return err
			})
		}
		onServer(t, options, wanted)
	}
}

// isWhole looks at what a killed run left: no store, marked tables, or all of it.
func isWhole(t *testing.T, place string, wanted content) bool {
	t.Helper()
	out, err := migrate(place, "snapshot:"+filepath.Join(t.TempDir(), "copy"))
	if err != nil {
		for _, nothing := range []string{"does not exist", "there is no data directory", "has no Keelson tables",
			"was not finished"} {
			if strings.Contains(out, nothing) {
				return false
			}
		}
		t.Fatal(err)
	}
	if !strings.Contains(out, fmt.Sprintf("HashKV %d\n", wanted.Hash)) {
		t.Fatalf("half a store: %s", out)
	}
	return true
}
