package cluster

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"keelson/compat/harness"
)

// localCluster prepares the script behind `./dev run --members N`.
func localCluster(t *testing.T, arguments ...string) *exec.Cmd {
	t.Helper()
	binary, err := harness.KeelsonBinary()
	harness.Must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	script := filepath.Join(harness.Root(), "deploy", "local_cluster")
	return exec.CommandContext(ctx, script, append([]string{binary}, arguments...)...)
}

// withLocalCluster calls `use` once the cluster is ready, then stops it and checks that no member is left.
func withLocalCluster(t *testing.T, arguments []string, use func(client *clientv3.Client, pids []int)) {
	t.Helper()
	command := localCluster(t, arguments...)
	command.Stderr = os.Stderr
	output, err := command.StdoutPipe()
	harness.Must(t, err)
	harness.Must(t, command.Start())
	var pids []int
	var endpoints string
	for lines := bufio.NewScanner(output); endpoints == "" && lines.Scan(); {
		var pid int
		if _, err := fmt.Sscanf(lines.Text(), "%s %s process %d", new(string), new(string), &pid); err == nil {
			pids = append(pids, pid)
		}
		_, _ = fmt.Sscanf(lines.Text(), "ready: --endpoints=%s", &endpoints)
	}
	if endpoints == "" || len(pids) != 3 {
		t.Fatalf("endpoints %q, processes %v", endpoints, pids)
	}
	// Ctrl-C signals the script's process group. If it stopped all members at once, the leader
	// would wait for a leadership transfer to time out.
	for _, pid := range pids {
		if group, err := syscall.Getpgid(pid); err != nil || group != pid {
			t.Errorf("process %d is in process group %d: %v", pid, group, err)
		}
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(endpoints, ","), Logger: zap.NewNop()})
	harness.Must(t, err)
	use(client, pids)
	harness.Must(t, client.Close())
	harness.Must(t, command.Process.Signal(syscall.SIGTERM))
	harness.Must(t, command.Wait())
	for _, pid := range pids {
		if syscall.Kill(pid, 0) == nil {
			t.Errorf("process %d outlives the script", pid)
		}
	}
}

func TestLocalCluster(t *testing.T) {
	port, err := harness.FreePorts(22)
	harness.Must(t, err)
	arguments := []string{"--members", "3", "--port=" + strconv.Itoa(port), "--data-dir", t.TempDir()}
	refused := func(flag, want string) {
		output, err := localCluster(t, append(arguments, flag)...).CombinedOutput()
		if err == nil || !strings.Contains(string(output), want) {
			t.Errorf("%s: %v: %s", flag, err, output)
		}
	}
	refused("--members=three", "between 1 and 9")
	refused("--backend=sqlite", "requires --backend=native")
	refused("--data-dir=", "needs a value")
	refused("--name=a", "cannot be the same for every member")
	refused("--no-such-flag", "flag provided but not defined")

	withLocalCluster(t, arguments, func(client *clientv3.Client, pids []int) {
		refused("--members=3", "is in use")
		harness.Must(t, syscall.Kill(pids[0], syscall.SIGKILL))
		harness.Retry(t, func(ctx context.Context) error {
			_, err := client.Put(ctx, "written", "with two of three")
			return err
		})
	})
	refused("--members=2", "was created with --members 3")
	withLocalCluster(t, arguments, func(client *clientv3.Client, _ []int) {
		response, err := client.Get(t.Context(), "written")
		harness.Must(t, err)
		if len(response.Kvs) != 1 || string(response.Kvs[0].Value) != "with two of three" {
			t.Errorf("after a restart: %v", response.Kvs)
		}
	})
}
