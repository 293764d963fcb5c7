package migrate

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// The command said "verified against the source" about a copy that lacked acknowledged writes.
//
//keelson:ci etcd
func TestASourceInUseIsRefused(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Etcd, harness.Native} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			s := harness.Start(t, harness.Options{Kind: kind})
			client := harness.Connect(t, s)
			writing, stop := context.WithCancel(t.Context())
			stopped := make(chan struct{})
			go func() {
				defer close(stopped)
				for writing.Err() == nil {
					_, _ = client.Put(t.Context(), "key", "value") // the refusal shows that some succeed
					time.Sleep(10 * time.Millisecond)
				}
			}()
			_, place := holder(t, harness.SQLite)
			expectFailure(t, "etcd:"+s.ClientURL, place, "is in use")
			mustMigrate(t, "etcd:"+s.ClientURL, place, "--while-in-use")
			stop()
			<-stopped

			// Events go on expiring after all clients have stopped.
			for ttl := range int64(10) {
				lease := harness.MustValue(client.Grant(t.Context(), 2+ttl))(t)
				harness.MustValue(client.Put(t.Context(), "event/"+string(rune('a'+ttl)), "", clientv3.WithLease(lease.ID)))(t)
			}
			<-client.Watch(t.Context(), "event/a")
			_, place = holder(t, harness.SQLite)
			mustMigrate(t, "etcd:"+s.ClientURL, place)
		})
	}
}

// A resumed watch waited for a revision that the restored store had yet to reach, and missed the changes before it.
//
//keelson:ci
func TestARestoredSnapshotIsBumped(t *testing.T) {
	t.Parallel()
	lost, snapshot := loadedEtcd(t)
	binary := harness.MustValue(harness.KeelsonBinary())(t)
	seen := lost.Revision + 1000
	for _, kind := range harness.DurableBackends {
		options, place := holder(t, kind)
		harness.Execute(t, binary, "migrate", "--from=snapshot:"+snapshot, "--to="+place)
		client := harness.Connect(t, harness.Start(t, options))
		if response := <-client.Watch(t.Context(), "key", clientv3.WithRev(seen)); response.CompactRevision <= seen {
			t.Fatalf("%s: the watch from revision %d gets %+v", kind, seen, response)
		}
		// Each restore goes beyond what clients have seen of the one before.
		seen = harness.MustValue(client.Put(t.Context(), "key", ""))(t).Header.Revision
	}
	converted := filepath.Join(t.TempDir(), "converted.db")
	harness.Execute(t, binary, "migrate", "--from=snapshot:"+snapshot, "--to=snapshot:"+converted)
	onEtcd(t, converted, lost)
}
