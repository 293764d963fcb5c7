package soak

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

func (r *round) backupURL() string { return filepath.Join(r.dir, "backups") }

// command runs a subcommand of the server's binary.
func (r *round) command(ctx context.Context, arguments ...string) ([]byte, error) {
	var stderr bytes.Buffer
	command := exec.CommandContext(ctx, r.members[0].Binary, arguments...)
	command.Stderr = &stderr
	output, err := command.Output()
	if err != nil {
		err = fmt.Errorf("keelson %q: %w\n%s%s", arguments, err, output, &stderr)
	}
	return output, err
}

func (r *round) commandAt(ctx context.Context, m *member, arguments ...string) ([]byte, error) {
	if arguments = append(arguments, "--endpoint="+m.ClientURL); r.tls {
		arguments = append(arguments, r.files.ClientFlags()...)
	}
	return r.command(ctx, arguments...)
}

// onBackups runs a subcommand on the backups, which must succeed, and parses its output.
func (r *round) onBackups(out any, arguments ...string) {
	ctx, cancel := context.WithTimeout(context.Background(), harness.Timeout+recovery)
	defer cancel()
	output, err := r.command(ctx, append(arguments, "--backup-url="+r.backupURL(), "-o", "json")...)
	r.must(err)
	r.must(json.Unmarshal(output, out))
}

// point is a restore point, and what the store held there.
type point struct {
	timeline string
	revision int64
	content  string
}

// content is a digest of all keys at a revision.
func (r *round) content(kv pb.KVClient, revision int64) (digest string) {
	r.retry("all keys can be read", func(ctx context.Context) error {
		hash, count := crc32.NewIEEE(), 0
		err := scan(ctx, kv, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Revision: revision}, func(kvs ...*mvccpb.KeyValue) {
			for _, kv := range kvs {
				fmt.Fprintf(hash, "%s %d %d %d %d %s", kv.Key, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease, kv.Value)
			}
			count += len(kvs)
		})
		digest = fmt.Sprintf("%d keys with CRC %08x", count, hash.Sum32())
		return err
	})
	return digest
}

// awaitBackup waits until the backup has all that was written so far. REQUIRES: nobody compacts.
func (r *round) awaitBackup() (p point) {
	revision := r.revision()
	r.await(fmt.Sprintf("revision %d can be restored", revision), harness.Timeout+recovery, func() error {
		var list struct {
			Timelines []struct {
				Name       string
				Restorable []struct {
					Last int64 `json:"last_revision"`
				}
			}
		}
		r.onBackups(&list, "backup", "list")
		for _, timeline := range list.Timelines {
			for _, span := range timeline.Restorable {
				if span.Last > p.revision {
					p.timeline, p.revision = timeline.Name, span.Last
				}
			}
		}
		return harness.Expect(p.revision >= revision, "the backups have %+v", list)
	})
	p.content = r.content(r.anyone().KV, p.revision)
	return p
}

// restoreTo returns the revision of the new store. Backups may need old keys, so it configures all of them.
func (r *round) restoreTo(p point, flags ...string) int64 {
	if r.encryption {
		r.configureKeys(r.keys...)
		flags = append(flags, "--encryption-config="+r.keyFile())
	}
	var restored struct {
		Revision int64 `json:"store_revision"`
	}
	r.onBackups(&restored, append([]string{"restore", "--timeline=" + p.timeline, fmt.Sprint("--to-revision=", p.revision)}, flags...)...)
	return restored.Revision
}

func (r *round) expectContent(kv pb.KVClient, revision int64, p point) {
	found := r.content(kv, revision)
	r.must(harness.Expect(found == p.content, "the restore of revision %d has %s, expected %s", p.revision, found, p.content))
}

func nativeFlags(s *harness.Server) []string {
	return []string{"--to=native:" + s.DataDir, "--name=" + s.Name, "--initial-advertise-peer-urls=" + s.PeerURL}
}

// restore loses the whole store and brings it back from the backup. kube-apiserver keeps running.
func restore(r *round) {
	r.stopClients()
	p := r.awaitBackup()
	r.checkPlaintext()
	for _, m := range r.members {
		r.stop(m, m.terminate)
		r.loseDisk(m)
	}
	var revision int64
	switch first := r.members[0]; r.kind {
	case harness.Postgres, harness.MySQL:
		r.createDatabase()
		revision = r.restoreTo(p, "--to="+first.Database)
	case harness.SQLite:
		r.must(os.Mkdir(first.DataDir, 0o700))
		revision = r.restoreTo(p, "--to=sqlite:"+filepath.Join(first.DataDir, "keelson.sqlite"))
	default:
		cluster := []string{"--initial-cluster=" + harness.InitialCluster(r.servers()), "--initial-cluster-token=" + linear.Unique("restore")}
		for _, m := range r.members {
			revision = r.restoreTo(p, slices.Concat(nativeFlags(m.Server), cluster)...)
		}
	}
	r.start(r.members...)
	r.expectContent(r.anyone().KV, revision, p)
	r.startClients()
}

// rehearseRestore restores the last backup to a server of its own.
func (r *round) rehearseRestore() {
	p := r.awaitBackup()
	options := harness.Options{Kind: harness.Native, Name: "drill", Dir: filepath.Join(r.dir, "drill"), TLS: r.files}
	if r.encryption {
		options.Flags = []string{"--encryption-config=" + r.keyFile()}
	}
	r.must(os.Mkdir(options.Dir, 0o700))
	server := harness.PrepareForTest(r.t, options)
	revision := r.restoreTo(p, nativeFlags(server)...)
	r.must(server.Start())
	defer server.Kill()
	r.expectContent(pb.NewKVClient(harness.MustDial(r.t, server)), revision, p)
}
