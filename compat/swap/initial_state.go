package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
	"keelson/compat/stores"
)

const (
	registry     = "/registry" // kube-apiserver's default prefix
	copyPageSize = 500
	copyWriters  = 16
)

// The components of the original cluster hold these, and would keep ours waiting.
var heldLeases = []string{"/masterleases/", "/leases/kube-system/apiserver-", "/leases/kube-system/kube-controller-manager",
	"/leases/kube-system/kube-scheduler", "/leases/kube-node-lease/"}

// initialState is the cluster with which every store begins.
type initialState struct {
	revision int64
	objects  []*mvccpb.KeyValue // their keys lack the prefix
}

// source is the value of -from.
type source struct {
	location      string // a snapshot file, or a backup's directory or URL
	isSnapshot    bool
	revision      int64
	prefix        string
	skipHashCheck bool
	point         []string // flags of `keelson restore` that choose a point of a backup
	encryption    []string // flags that Keelson's commands and its server share
}

func parseSource(text string) (*source, error) {
	words, err := harness.SplitWords(text)
	if err != nil || len(words) == 0 {
		return nil, cmp.Or(err, errors.New("it is empty"))
	}
	s := &source{location: words[0]}
	if !strings.Contains(s.location, "://") {
		info, err := os.Stat(s.location)
		if err != nil {
			return nil, err
		}
		s.isSnapshot = !info.IsDir()
	}
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.Int64Var(&s.revision, "to-revision", 0, "")
	flags.StringVar(&s.prefix, "etcd-prefix", registry, "")
	flags.BoolVar(&s.skipHashCheck, "skip-hash-check", false, "")
	lists := map[string]*[]string{"to-time": &s.point, "timeline": &s.point, "encryption-config": &s.encryption, "encryption-prefix": &s.encryption}
	for name, list := range lists {
		flags.Func(name, "", func(value string) error {
			*list = append(*list, "--"+name+"="+value)
			return nil
		})
	}
	if err := flags.Parse(words[1:]); err != nil || flags.NArg() > 0 || s.revision < 0 {
		return nil, errors.New("the source takes --to-revision=N, --to-time, --timeline, --etcd-prefix, --skip-hash-check, " +
			"--encryption-config and --encryption-prefix")
	}
	return s, harness.Expect(!s.isSnapshot || len(s.point) == 0, "a snapshot has no times or timelines; pass --to-revision")
}

// read makes a temporary store of the source, and reads the objects from that.
func (s source) read(ctx context.Context, parent string) (initialState, error) {
	dir, err := os.MkdirTemp(parent, "keelson-swap-")
	if err != nil {
		return initialState{}, err
	}
	defer os.RemoveAll(dir)
	server, err := harness.Prepare(harness.Options{Kind: harness.Native, Dir: dir, Flags: s.encryption})
	if err != nil {
		return initialState{}, err
	}
	command := []string{"migrate", "--from=snapshot:" + s.location, "--bump-revision=0", fmt.Sprint("--skip-hash-check=", s.skipHashCheck)}
	if !s.isSnapshot {
		command = append([]string{"restore", "--backup-url=" + s.location, "--bump-revision=0", "--mark-compacted=false"}, s.point...)
		if s.revision > 0 {
			command = append(command, fmt.Sprint("--to-revision=", s.revision))
		}
	}
	destination := []string{"--to=native:" + server.DataDir, "--initial-advertise-peer-urls=" + server.PeerURL, "--disable-auth"}
	if output, err := exec.CommandContext(ctx, server.Binary, slices.Concat(command, destination, s.encryption)...).CombinedOutput(); err != nil {
		return initialState{}, fmt.Errorf("keelson %s failed: %w\n%s", command[0], err, output)
	}
	if err := server.Start(); err != nil {
		return initialState{}, err
	}
	defer server.Kill()
	return s.readObjects(ctx, server)
}

func (s source) readObjects(ctx context.Context, server *harness.Server) (state initialState, err error) {
	client, err := server.Client()
	if err != nil {
		return state, err
	}
	defer client.Close()
	state.revision = s.revision
	prefix := path.Join("/", s.prefix)
	end := clientv3.GetPrefixRangeEnd(prefix + "/")
	for next, more := prefix+"/", true; more; {
		page, err := client.Get(ctx, next, clientv3.WithRange(end), clientv3.WithLimit(copyPageSize), clientv3.WithRev(state.revision))
		if err != nil {
			return state, fmt.Errorf("cannot read revision %d: %w", state.revision, err)
		}
		state.revision, more = cmp.Or(state.revision, page.Header.Revision), page.More
		for _, kv := range page.Kvs {
			next = string(kv.Key) + "\x00"
			kv.Key = kv.Key[len(prefix):]
			if !slices.ContainsFunc(heldLeases, func(start string) bool { return strings.HasPrefix(string(kv.Key), start) }) {
				state.objects = append(state.objects, kv)
			}
		}
	}
	return state, harness.Expect(len(state.objects) > 0,
		"it has no keys under %s/ at revision %d; check --to-revision, or add the original --etcd-prefix inside -from", prefix, state.revision)
}

// copyTo creates each key as kube-apiserver does, because some stores take no other write. No key gets a lease.
func (s initialState) copyTo(ctx context.Context, access stores.Access) error {
	client, err := stores.Connect(ctx, access)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var writers sync.WaitGroup
	for writer := range copyWriters {
		writers.Go(func() {
			for i := writer; i < len(s.objects) && ctx.Err() == nil; i += copyWriters {
				key := access.Prefix + string(s.objects[i].Key)
				absent := clientv3.Compare(clientv3.ModRevision(key), "=", 0)
				if _, err := client.Txn(ctx).If(absent).Then(clientv3.OpPut(key, string(s.objects[i].Value))).Commit(); err != nil {
					fail(fmt.Errorf("cannot create %s: %w", key, err))
				}
			}
		})
	}
	writers.Wait()
	return context.Cause(ctx)
}

// isolationFlags keep the copy of a cluster away from the original's webhooks and aggregated API servers, whose
// addresses are real. The API server's connections to them go to a socket that does not exist.
func isolationFlags(dir string) ([]string, error) {
	const config = `apiVersion: apiserver.k8s.io/v1beta1
kind: EgressSelectorConfiguration
egressSelections:
- name: cluster
  connection: &nowhere {proxyProtocol: HTTPConnect, transport: {uds: {udsName: /dev/null/no-route-from-a-copy}}}
- name: controlplane
  connection: *nowhere
`
	file := filepath.Join(dir, "egress.yaml")
	return []string{"--egress-selector-config-file=" + file,
		"--disable-admission-plugins=MutatingAdmissionWebhook,ValidatingAdmissionWebhook"}, os.WriteFile(file, []byte(config), 0o600)
}
