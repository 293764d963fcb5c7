package archive

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// TestInstall follows docs/operating/installation.md in an empty folder.
func TestInstall(t *testing.T) {
	t.Parallel()
	home, bin, archive := t.TempDir(), t.TempDir(), File(t, runtime.GOARCH)
	harness.Execute(t, "cp", archive, filepath.Join(filepath.Dir(archive), "SHA256SUMS"), home)
	script := "useradd() { :; }; systemctl() { :; }\n" + strings.Join(commands(t, "installation.md", "Release archive", bin), "\n")
	harness.Execute(t, "env", "--chdir="+home, "bash", "-ec", script)
	putAndGet(t, harness.Start(t, harness.Options{Kind: harness.Native, Binary: filepath.Join(bin, "keelson")}))
}

// TestSwitchAndReturn follows docs/operating/migration.md on three members of etcd 3.6 with mutual TLS, under writes.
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
	client := harness.Connect(t, members[0])
	client.SetEndpoints(members[0].ClientURL, members[1].ClientURL, members[2].ClientURL)

	// The second time is an update of Keelson.
	for i, heading := range []string{"Replacing the file", "Replacing the file", "Going back"} {
		var acknowledged []string
		writer := harness.NewWorkers(t)
		writer.Repeat(10*time.Millisecond, func(ctx context.Context, n int) {
			ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
			defer cancel()
			key := fmt.Sprint(i, "/", n)
			if _, err := client.Put(ctx, key, key); err == nil {
				acknowledged = append(acknowledged, key)
			}
		})
		for _, member := range members {
			before := len(member.Log())
			follow(t, member, heading)
			if got := strings.Contains(member.Log()[before:], "keelson-version"); got != (heading != "Going back") {
				t.Fatalf("after %q, %s logs\n%s", heading, member.Name, member.Log()[before:])
			}
		}
		writer.Stop()
		expectWrites(t, client, members, acknowledged)
	}
}

// TestAFailedSwitchKeepsEtcd pastes the commands into a shell, which goes on after an error, and then repeats them.
func TestAFailedSwitchKeepsEtcd(t *testing.T) {
	t.Parallel()
	etcd, archive := harness.MustValue(harness.Tool("etcd-3.6"))(t), File(t, runtime.GOARCH)
	for _, fault := range []string{"full disk", "incomplete archive"} {
		t.Run(fault, func(t *testing.T) {
			home, bin := t.TempDir(), harness.MountVolume(t, filepath.Join(t.TempDir(), "bin"), 1<<30)
			program := filepath.Join(bin.Path, "etcd")
			paste := func(heading string, wantRestart bool) {
				script := "etcdctl() { :; }; systemctl() { echo restarted; }\n" +
					strings.Join(commands(t, "migration.md", heading, bin.Path), "\n")
				out := harness.Execute(t, "env", "--chdir="+home, "sh", "-c", script)
				if strings.Contains(out, "restarted") != wantRestart {
					t.Fatalf("%q prints\n%s", heading, out)
				}
			}
			harness.Execute(t, "cp", etcd, program)
			running := harness.MustValue(os.Open(program))(t) // its space stays in use, as that of a running member does
			defer running.Close()
			harness.Execute(t, "cp", archive, home)
			if fault == "full disk" {
				harness.Must(t, bin.Fill())
			} else {
				harness.Must(t, os.Truncate(filepath.Join(home, filepath.Base(archive)), 1<<20))
			}
			paste("Replacing the file", false)
			harness.Execute(t, "cmp", etcd, program)

			harness.Must(t, bin.Free())
			harness.Execute(t, "cp", archive, home)
			paste("Replacing the file", true)
			harness.Must(t, bin.Fill())
			paste("Going back", true)
			harness.Execute(t, "cmp", etcd, program)
		})
	}
}

// commands are those of a section, for a machine whose programs and units are in the folder bin.
func commands(t *testing.T, page, heading, bin string) (lines []string) {
	archive := strings.TrimSuffix(filepath.Base(File(t, runtime.GOARCH)), ".tar.gz")
	places := strings.NewReplacer("/usr/local/bin", bin, "/etc/systemd/system", bin, "keelson-VERSION-linux-amd64", archive)
	for _, line := range harness.DocumentedCommands(t, page, heading) {
		lines = append(lines, places.Replace(line))
	}
	return lines
}

// follow runs a section's commands in the member's folder.
func follow(t *testing.T, member *harness.Server, heading string) {
	for _, line := range commands(t, "migration.md", heading, member.Dir) {
		line, restart := strings.CutSuffix(line, " && systemctl restart etcd")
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
