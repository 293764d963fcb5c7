package cluster

import (
	"testing"

	"keelson/compat/harness"
)

// TestDiscoveryPage has three members find each other as docs/operating/cluster.md says, and looks after them.
func TestDiscoveryPage(t *testing.T) {
	t.Parallel()
	p := openPages(t)
	p.do("NAME=registry")
	p.do("keelson --name=registry --backend=memory --listen-peer-urls=http://10.0.0.9:2380 " +
		"--listen-client-urls=http://10.0.0.9:2379 --advertise-client-urls=http://10.0.0.9:2379")
	p.do("export ETCDCTL_ENDPOINTS=http://10.0.0.1:2379,http://10.0.0.2:2379,http://10.0.0.3:2379") // as the section before has it
	all := harness.DocumentedCommands(t, "cluster.md", "Discovery service")
	p.do(all[0])
	p.onThreeMachines(all[1:])
	p.run("etcdctl put before all")
	p.follow("sizing.md", "Corruption checks")
	// A cluster that elects its first leader before all members respond is at version 3.0 for a few seconds.
	p.run("until curl -s http://10.0.0.1:2379/version http://10.0.0.2:2379/version http://10.0.0.3:2379/version | " +
		`grep -o '"etcdcluster":"3.7.0"' | wc -l | grep 3; do sleep 0.2; done`)
	p.follow("migration.md", "Downgrading to etcd 3.6")
	p.run("until etcdctl endpoint status --cluster | grep -c ' 3.6.0,' | grep 3; do sleep 0.2; done")
}
