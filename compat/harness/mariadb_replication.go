package harness

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// BinaryLog is what a primary of MariaDB needs.
var BinaryLog = []string{"--log-bin=binlog", "--binlog-format=ROW"}

// StartReplica starts a read-only MariaDB that follows this one, which must have had BinaryLog from its first start.
func (m *MySQLServer) StartReplica(t testing.TB) *MySQLServer {
	t.Helper()
	replica := RemoveAtCleanup(t, MustValue(emptyMySQL(append(slices.Clone(BinaryLog), "--read-only")))(t))
	Must(t, replica.initialize())
	Must(t, replica.Start())
	MustValue(replica.Exec("mysql", fmt.Sprintf("CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = %d, "+
		"MASTER_USER = 'root', MASTER_USE_GTID = slave_pos; START SLAVE", m.Port)))(t)
	replica.AwaitPosition(t, m)
	return replica
}

// AwaitPosition waits until the replica has applied what the primary has logged so far.
func (m *MySQLServer) AwaitPosition(t testing.TB, primary *MySQLServer) {
	t.Helper()
	position := MustValue(primary.Exec("mysql", "SELECT @@gtid_binlog_pos"))(t)
	result := MustValue(m.Exec("mysql", fmt.Sprintf("SELECT MASTER_GTID_WAIT('%s', 55)", position)))(t)
	Must(t, Expect(result == "0", "the replica has not reached %s", position))
}

var binlogPosition = regexp.MustCompile(`(binlog\.\d+)\t(\d+)`)

// Promote makes a replica a primary, once it has applied what it has received.
func (m *MySQLServer) Promote(t testing.TB) {
	t.Helper()
	MustValue(m.Exec("mysql", "STOP SLAVE IO_THREAD"))(t)
	received := binlogPosition.FindStringSubmatch(MustValue(m.Exec("mysql", "SHOW SLAVE STATUS"))(t))
	MustValue(m.Exec("mysql", fmt.Sprintf("DO MASTER_POS_WAIT('%s', %s, 55)", received[1], received[2])))(t)
	MustValue(m.Exec("mysql", "STOP SLAVE; RESET SLAVE ALL; SET GLOBAL read_only = OFF"))(t)
}

const galeraOn = "--wsrep-on=ON"

// StartGalera starts a cluster of MariaDB nodes.
func StartGalera(t testing.TB, size int) []*MySQLServer {
	t.Helper()
	const portsPerNode = 3 // for the group, and for incremental and full state transfers
	first := MustValue(FreePorts(portsPerNode * size))(t)
	var peers []string
	for i := range size {
		peers = append(peers, fmt.Sprint("127.0.0.1:", first+portsPerNode*i))
	}
	var nodes []*MySQLServer
	for i, peer := range peers {
		port := first + portsPerNode*i
		options := []string{galeraOn, "--wsrep-provider=/usr/lib/galera/libgalera_smm.so", "--binlog-format=ROW",
			"--innodb-autoinc-lock-mode=2", "--server-id=1", "--wsrep-cluster-address=gcomm://" + strings.Join(peers, ","),
			fmt.Sprint("--wsrep-node-name=node", i), "--wsrep-node-address=" + peer, "--wsrep-sst-method=rsync",
			fmt.Sprint("--wsrep-sst-receive-address=127.0.0.1:", port+2),
			fmt.Sprintf("--wsrep-provider-options=gmcast.listen_addr=tcp://%s;ist.recv_addr=127.0.0.1:%d;gcache.size=32M", peer, port+1)}
		if i == 0 {
			nodes = append(nodes, StartMySQL(t, append(slices.Clone(options), "--wsrep-new-cluster")...))
			nodes[0].Options = options
			continue
		}
		node := RemoveAtCleanup(t, MustValue(emptyMySQL(options))(t))
		Must(t, node.initialize())
		Must(t, node.Start())
		nodes = append(nodes, node)
	}
	Eventually(t, func() error { return GaleraIsWhole(nodes) })
	return nodes
}

// GaleraIsWhole fails unless every node is in sync with all others.
func GaleraIsWhole(nodes []*MySQLServer) error {
	for i, node := range nodes {
		status, err := node.Exec("mysql", "SHOW STATUS WHERE variable_name IN ('wsrep_cluster_size', 'wsrep_local_state_comment')")
		if err != nil {
			return err
		}
		if !strings.Contains(status, "Synced") || !strings.Contains(status, fmt.Sprint("size\t", len(nodes))) {
			return fmt.Errorf("harness: Galera node %d: %s", i, status)
		}
	}
	return nil
}

// Isolate cuts a Galera node off from the others, or ends that. Its clients still reach it.
func (m *MySQLServer) Isolate(on bool) error {
	_, err := m.Exec("", fmt.Sprintf("SET GLOBAL wsrep_provider_options = 'gmcast.isolate=%d'", map[bool]int{true: 1}[on]))
	return err
}
