package migrate

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
)

// throughKineInOneDatabase moves a value with every pair of bytes into kine's table, and from there into Keelson's beside it.
func throughKineInOneDatabase(t *testing.T, server *harness.MySQLServer) {
	var pairs []byte
	for pair := range 1 << 16 {
		pairs = append(pairs, byte(pair>>8), byte(pair))
	}
	source := harness.Start(t, harness.Options{Kind: harness.Native})
	conn := harness.MustValue(source.Dial())(t)
	defer conn.Close()
	for key, value := range map[string][]byte{"/registry/pairs": pairs, `/registry/'\`: []byte("\xbf'\\")} {
		harness.MustValue(pb.NewKVClient(conn).Put(t.Context(), &pb.PutRequest{Key: []byte(key), Value: value}))(t)
	}
	url := harness.MustValue(server.CreateDatabase())(t)
	mustMigrate(t, "etcd:"+source.ClientURL, "kine-"+url)
	mustMigrate(t, "kine-"+url, url)
	wanted := lasting(t, source)
	found := lasting(t, harness.Start(t, harness.Options{Kind: harness.MySQL, Database: url}))
	if difference := unequal(wanted, found); difference != "" || len(wanted) != 2 {
		t.Fatalf("%d keys: %s", len(wanted), difference)
	}
}

// A server that ignored the handshake's character set read values as SQL.
func TestMySQLKineTableInAnotherCharacterSet(t *testing.T) {
	throughKineInOneDatabase(t, harness.StartMySQL(t, "--loose-skip-character-set-client-handshake", "--character-set-server=gbk",
		"--init-connect=SET NAMES sjis"))
}

// The migration took its connection to the destination for one of kine, because Galera has no named locks to mark it with.
func TestWithinGalera(t *testing.T) {
	throughKineInOneDatabase(t, harness.StartGalera(t, 1)[0])
}
