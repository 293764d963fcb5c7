package cluster

import (
	"testing"

	"keelson/compat/harness"
)

// loseClusterAfterBackup takes a snapshot as docs/operating/backup.md says, writes once more and kills all members.
func (p *pages) loseClusterAfterBackup() {
	p.t.Helper()
	p.three("keelson")
	p.run("ETCDCTL_ENDPOINTS=http://10.0.0.1:2379 etcdctl get before | grep all") // m1 has applied the write
	p.follow("backup.md", "Snapshots")
	p.run("etcdctl put after backup")
	for name := range p.servers {
		p.kill(name)
	}
}

// expectRestored checks that a member has the snapshot's data, a bumped revision and no history, and accepts writes.
func (p *pages) expectRestored(ip string) {
	p.t.Helper()
	p.do("export ETCDCTL_ENDPOINTS=http://" + ip + ":2379")
	p.run("etcdctl get before | grep all")
	p.run(`etcdctl get after -w fields | grep '"Count" : 0'`)
	p.run("etcdctl get before --rev=2 2>&1 | grep 'required revision has been compacted'")
	p.run(`etcdctl put restored yes -w fields | grep -E '"Revision" : [1-9][0-9]{9,}$'`)
}

// TestClusterRestorePage restores three members as docs/operating/recovery.md says.
func TestClusterRestorePage(t *testing.T) {
	t.Parallel()
	p := openPages(t)
	p.loseClusterAfterBackup()
	p.onThreeMachines(harness.DocumentedCommands(t, "recovery.md", "Restoring a cluster from a snapshot"))
	p.follow("recovery.md", "Verifying a restore")
	p.run("etcdctl member list | grep -c ', started,' | grep -x 3")
	for _, ip := range []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"} {
		p.expectRestored(ip)
	}
}

// TestMemberRestorePage restores a cluster's snapshot as a single member.
func TestMemberRestorePage(t *testing.T) {
	t.Parallel()
	p := openPages(t)
	p.loseClusterAfterBackup()
	p.follow("recovery.md", "Restoring a single member")
	p.expectRestored("10.0.0.1")
	p.run("etcdctl member list | wc -l | grep -x 1")
}

// TestChangeOfAddressesPage moves a cluster whose members have all lost their addresses.
func TestChangeOfAddressesPage(t *testing.T) {
	t.Parallel()
	p := openPages(t)
	p.three("keelson")
	p.run("ETCDCTL_ENDPOINTS=http://10.0.0.1:2379 etcdctl get before | grep all")
	for name := range p.servers {
		p.kill(name)
	}
	p.do("NAME=m1")
	p.run(`grep 'starting local member' m1.log | grep '"last-log-term":1,"last-log-index":3'`)
	p.run("keelson inspect --from native:/var/lib/keelson | grep -E '^Revision: +2'")
	p.follow("recovery.md", "Changing all addresses")
	join := harness.DocumentedCommands(t, "cluster.md", "Replacing a failed member")[3:7]
	for _, command := range join {
		p.do(command, "m1=http://10.0.0.1:2380,m3=http://10.0.0.3:2380", "m1=http://10.0.0.11:2380", "m4", "m2",
			"10.0.0.4", "10.0.0.12", "/var/lib/keelson", "/var/lib/keelson-new")
	}
	p.run("ETCDCTL_ENDPOINTS=http://10.0.0.12:2379 etcdctl get before | grep all")
}
