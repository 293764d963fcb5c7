package migrate

import (
	"fmt"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"keelson/compat/harness"
)

// A migration that neither asked nor told the database anything for five seconds, because it computed
// hashes of a large store, was ended by it: the limit of idle transactions that a server needs was set
// again at each of them. Here it is paused in the middle of one.
func TestATransactionMayBeIdle(t *testing.T) {
	wanted, snapshot := loadedEtcd(t)
	binary, err := harness.KeelsonBinary()
	harness.Must(t, err)
	p, err := harness.SharedPostgres()
	harness.Must(t, err)
	for range 40 { // on a busy machine a migration can run to its end in one step
		options, place := holder(t, harness.Postgres)
		command := exec.CommandContext(t.Context(), binary, "migrate", "--from=snapshot:"+snapshot, "--to="+place, "--bump-revision=0")
		harness.Must(t, command.Start())
		ended := make(chan error, 1)
		go func() { ended <- command.Wait() }()
		idle := func() bool {
			return harness.MustValue(p.Exec("postgres", fmt.Sprintf("SELECT count(*) FROM pg_stat_activity WHERE datname = '%s' "+
				"AND state = 'idle in transaction'", harness.DatabaseOf(place))))(t) == "1"
		}
		// The migration runs in short steps until one ends inside a transaction.
		paused := false
		for !paused && len(ended) == 0 {
			time.Sleep(5 * time.Millisecond)
			_ = command.Process.Signal(syscall.SIGSTOP)
			if idle() {
				time.Sleep(6 * time.Second)
				paused = idle() // not if its COMMIT was already on the way
			}
			_ = command.Process.Signal(syscall.SIGCONT)
		}
		harness.Must(t, <-ended)
		if paused {
			onServer(t, options, wanted)
			return
		}
	}
	t.Fatal("it was never in the middle of a transaction")
}
