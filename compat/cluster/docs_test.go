package cluster

import (
	"testing"
	"time"

	"keelson/compat/harness"
)

// three follows the page to a cluster of three members, Keelson's or etcd's.
func (p *pages) three(program string) {
	p.t.Helper()
	const heading = "Bootstrapping a cluster"
	all := harness.DocumentedCommands(p.t, "cluster.md", heading)
	p.onThreeMachines(all[:2], "keelson --", program+" --")
	for _, command := range all[2:] {
		p.do(command)
	}
	p.run("etcdctl put before all")
}

// TestClusterPage does what docs/operating/cluster.md says, with the losses that it is for.
func TestClusterPage(t *testing.T) {
	t.Parallel()
	p := openPages(t)
	p.three("keelson")
	p.kill("m2")
	p.follow("cluster.md", "Replacing a failed member")
	p.follow("cluster.md", "Standby in a second site")
	p.run("etcdctl put after loss")
	p.run("until ETCDCTL_ENDPOINTS=http://$IP:2379 etcdctl get --consistency=s after | grep loss; do sleep 0.1; done")
	for _, name := range []string{"m1", "m3", "m4"} {
		p.kill(name)
	}
	harness.Must(t, p.servers["standby"].Stop(recovery))
	delete(p.servers, "standby")
	p.follow("recovery.md", "Recovering from quorum loss")
	p.run("export ETCDCTL_ENDPOINTS=http://$IP:2379; etcdctl get before | grep all; etcdctl get after | grep loss; etcdctl put a b")
}

// TestInPlacePage exchanges the program of one member, as docs/operating/migration.md says.
func TestInPlacePage(t *testing.T) {
	t.Parallel()
	p := openPages(t)
	p.three("etcd")
	p.kill("m1")
	p.run("until ETCDCTL_ENDPOINTS=http://10.0.0.2:2379 etcdctl put meanwhile yes; do sleep 0.1; done")
	p.follow("migration.md", "In-place migration", "/var/lib/etcd", "/var/lib/keelson")
	p.run("until ETCDCTL_ENDPOINTS=http://10.0.0.1:2379 etcdctl get meanwhile | grep yes; do sleep 0.1; done")
}

// TestMovePage does what docs/operating/migration.md says: one member to Keelson, and one back.
func TestMovePage(t *testing.T) {
	t.Parallel()
	p := openPages(t)
	p.three("etcd")
	p.follow("migration.md", "Migration by member replacement")
	p.gone("m1")
	p.run("etcdctl get before | grep all")
	// The way back: a new machine in the place of m4.
	p.follow("migration.md", "Migration by member replacement", "keelson --", "etcd --", "m4", "m5", "m1", "m4",
		"10.0.0.4", "10.0.0.5", "10.0.0.1", "10.0.0.4")
	p.gone("m4")
	p.run("etcdctl get before | grep all")
}

// gone waits until a removed member's server has ended.
func (p *pages) gone(name string) {
	p.t.Helper()
	select {
	case <-p.servers[name].Exited():
		delete(p.servers, name)
	case <-time.After(recovery):
		p.t.Fatalf("%s runs on after its removal", name)
	}
}
