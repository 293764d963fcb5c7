package migrate

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
)

// A copy under the old name and address kept the cluster ID and began at term 1, so Patroni refused it. The second copy
// has the same content as the first, and needs a new ID too.
func TestEveryCopyHasANewClusterID(t *testing.T) {
	s := harness.Start(t, harness.Options{Kind: harness.Native})
	seen := map[uint64]bool{}
	for range 3 {
		status := harness.MustValue(pb.NewMaintenanceClient(harness.MustDial(t, s)).Status(t.Context(), &pb.StatusRequest{}))(t)
		if seen[status.Header.ClusterId] {
			t.Fatalf("the copy has the cluster ID %x again, at term %d", status.Header.ClusterId, status.Header.RaftTerm)
		}
		seen[status.Header.ClusterId] = true
		harness.Must(t, s.Stop())
		source := s.DataDir
		s.DataDir += ".copy"
		harness.MustValue(migrate("native:"+source, "native:"+s.DataDir, "--name="+s.Name, "--initial-advertise-peer-urls="+s.PeerURL))(t)
		harness.Must(t, s.Start())
	}
}
