package backup

import (
	"net"
	"os"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// How the refusal of a store that is behind its backup lasts and ends.

// TestARefusalOutlastsAnExpiredLease has a refused store change by itself. The next start took it for another, and served it.
func TestARefusalOutlastsAnExpiredLease(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.SQLite)
	lease := harness.MustValue(client.Grant(bounded(t), 2))(t)
	harness.MustValue(client.Put(bounded(t), "leased", "", clientv3.WithLease(lease.ID)))(t)
	harness.Must(t, server.Stop())
	setBack := saveFolder(t, server)
	harness.Must(t, server.Start())
	writeLater(t, server)
	own := d.unbroken().Name
	server.Kill() // so the next start waits for a sign of the writer, and the lease expires meanwhile
	putRightOneBack := saveFolder(t, server)

	setBack()
	d.expectRefusal(server, own)
	d.expectRefusal(server, own)
	repair := d.breakDown()
	d.expectRefusal(server, own)
	repair()
	putRightOneBack()
	harness.Must(t, server.Start())
}

// TestARefusedStoreIsNotRemembered has a new pod find an empty schema. The right one needs no further step afterwards.
func TestARefusedStoreIsNotRemembered(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, _ := d.serve(harness.Postgres)
	wanted, own := writeLater(t, server), d.unbroken().Name
	harness.Must(t, server.Stop())
	database, name := harness.MustValue(harness.SharedDatabase(harness.Postgres))(t), harness.DatabaseOf(server.Database)
	harness.Must(t, os.RemoveAll(server.DataDir))
	harness.MustValue(database.Exec(name, "ALTER SCHEMA keelson RENAME TO aside"))(t)
	d.expectRefusal(server, own)
	harness.MustValue(database.Exec(name, "DROP SCHEMA keelson CASCADE; ALTER SCHEMA aside RENAME TO keelson"))(t)
	harness.Must(t, server.Start())
	expectKeys(t, connect(t, server), wanted)
}

// TestAcceptedStore goes on without the writes, by the same step on every backend. The flag does not cover the next accident.
func TestAcceptedStore(t *testing.T) {
	t.Parallel()
	for _, kind := range harness.DurableBackends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			d := newDirectory(t)
			server, client := d.serve(kind)
			writeLater(t, server)
			lost := put(t, client, "last", "")
			harness.Must(t, server.Stop())
			emptyStore(t, server)
			harness.StartAccepted(t, server, lacksWrites)
			if next := put(t, connect(t, server), "next", ""); kind.SQL() && next <= lost {
				t.Errorf("a write has revision %d, and a lost one had %d", next, lost)
			}
			d.expectQuiet(server)
			harness.Must(t, server.Restart())
			d.expectQuiet(server)

			harness.Must(t, server.Stop())
			emptyStore(t, server)
			harness.ExpectRefusal(t, server, lacksWrites)
		})
	}
}

// TestRestartWhileTheDestinationHangs must serve, and soon: a destination that does not respond is no evidence.
func TestRestartWhileTheDestinationHangs(t *testing.T) {
	t.Parallel()
	silent := harness.MustValue(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer silent.Close()
	d := destination{t: t, url: "s3://bucket/store?region=us-east-1&endpoint=http://" + silent.Addr().String(),
		env: []string{"AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=secret"}}
	server := harness.Start(t, d.options(harness.Native))
	put(t, connect(t, server), "key", "")
	server.Kill()
	harness.Must(t, server.Start())
	expectText(t, server.Log(), "the destination does not respond")
	put(t, connect(t, server), "key", "")
}
