package cluster

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// TestMembersFindEachOther has the members of a new cluster meet in the registry of another one.
func TestMembersFindEachOther(t *testing.T) {
	t.Parallel()
	for _, registry := range []harness.Kind{harness.Etcd, harness.Memory} {
		for _, third := range []harness.Kind{harness.Native, harness.Etcd} {
			t.Run(fmt.Sprintf("%s with %s", registry, third), func(t *testing.T) {
				t.Parallel()
				findEachOther(t, registry, third)
			})
		}
	}
}

func findEachOther(t *testing.T, registry, third harness.Kind) {
	t.Helper()
	r := &fleet{t: t, members: []*member{}}
	r.members = append(r.members, r.prepare(registry))
	r.startAll()
	r.put("/_etcd/registry/token/_config/size", "3")

	f := &fleet{t: t, flags: []string{"--initial-cluster=", "--discovery-token=token",
		"--discovery-endpoints=" + r.members[0].ClientURL}}
	for _, kind := range []harness.Kind{harness.Native, harness.Native, third} {
		f.members = append(f.members, f.prepare(kind))
	}
	f.startAll()
	f.put("key", "value")
	f.sameHash()

	late := f.prepare(harness.Native)
	if late.Start() == nil || !strings.Contains(late.LogTail(2000), "discovery: cluster is full") {
		t.Error("a fourth member is taken")
	}
	// Whoever has data needs no registry.
	r.members[0].Kill()
	harness.Must(t, f.members[0].Restart())
}

// TestRegistryWithUsers has a member prove itself to a registry, and the registry to the member.
func TestRegistryWithUsers(t *testing.T) {
	t.Parallel()
	files := harness.MutualTLS(t)
	registry := harness.Start(t, harness.Options{Kind: harness.Etcd, TLS: files})
	client := harness.Connect(t, registry)
	ctx, cancel := context.WithTimeout(context.Background(), recovery)
	defer cancel()
	_, err := client.Put(ctx, "/_etcd/registry/token/_config/size", "1")
	harness.Must(t, err)
	_, err = client.UserAdd(ctx, "root", "secret")
	harness.Must(t, err)
	_, err = client.UserGrantRole(ctx, "root", "root")
	harness.Must(t, err)
	_, err = client.AuthEnable(ctx)
	harness.Must(t, err)
	member := harness.Start(t, harness.Options{Kind: harness.Native, Flags: []string{"--initial-cluster=",
		"--discovery-token=token", "--discovery-endpoints=" + registry.Address(), "--discovery-user=root:secret",
		"--discovery-cacert=" + files.CAFile, "--discovery-cert=" + files.ClientCert, "--discovery-key=" + files.ClientKey,
	}})
	if strings.Contains(member.Log(), "secret") {
		t.Error("the log has the password")
	}
}
