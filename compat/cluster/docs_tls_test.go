package cluster

import (
	"testing"

	"keelson/compat/harness"
)

// TestPeerTLSPage bootstraps a cluster as docs/operating/installation.md says, and checks whom each port accepts.
func TestPeerTLSPage(t *testing.T) {
	t.Parallel()
	p := openPages(t)
	p.follow("installation.md", "Creating certificates")
	p.onThreeMachines(harness.DocumentedCommands(t, "installation.md", "Starting the members"))
	p.follow("installation.md", "Verifying the cluster")
	p.run("ETCDCTL_ENDPOINTS=https://10.0.0.1:2379 etcdctl put over tls")
	p.run("ETCDCTL_ENDPOINTS=https://10.0.0.3:2379 etcdctl get over | grep tls")

	const (
		curl       = "curl --silent --show-error --fail --noproxy '*' --cacert ca.crt "
		clientPort = curl + "https://10.0.0.1:2379/version"
		peerPort   = curl + "https://10.0.0.1:2380/version"
		asClient   = " --cert client.crt --key client.key"
		asMember   = " --cert m2.crt --key m2.key"
	)
	p.run(clientPort + asClient)
	p.run("! " + clientPort)
	p.run(peerPort + asMember)
	p.run("! " + peerPort + asClient)
	p.run("! " + peerPort)
}
