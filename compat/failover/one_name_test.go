package failover

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// forward passes the connections to a loopback address on to a port, until the result is closed.
func forward(t *testing.T, from string, port int) io.Closer {
	listener := harness.MustValue(net.Listen("tcp", from))(t)
	t.Cleanup(func() { _ = listener.Close() })
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
			if err != nil {
				_ = client.Close()
				continue
			}
			go pass(client, server)
			go pass(server, client)
		}
	}()
	return listener
}

// underOneName gives an instance whose URL has a host name with the addresses 127.0.0.2 and 127.0.0.3.
func (p *postgresPair) underOneName(port int) harness.Options {
	hosts := filepath.Join(p.t.TempDir(), "hosts")
	harness.Must(p.t, os.WriteFile(hosts, []byte("127.0.0.1 localhost\n127.0.0.2 db\n127.0.0.3 db\n"), 0o644))
	return harness.Options{
		Kind:     harness.Postgres,
		Database: strings.Replace(p.url(port), "127.0.0.1", "db", 1) + "&target_session_attrs=read-write",
		Env:      []string{"RESOLV_MULTI=on"},
		Before:   []string{"unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, hosts},
	}
}

// While Patroni starts the primary, that is a standby, and the fenced former primary is the only other server.
func TestOneNameForAFencedPrimaryAndItsSuccessor(t *testing.T) {
	p := startPostgresPair(t)
	port := harness.MustValue(harness.FreePort())(t)
	forward(t, fmt.Sprint("127.0.0.2:", port), p.primary.Port)
	forward(t, fmt.Sprint("127.0.0.3:", port), p.standby.Port)
	instance := harness.Start(t, p.underOneName(port))
	put(t, instance, "old")
	setReadOnly(t, p.primary, "on")
	p.promote()
	put(t, instance, "new")
	harness.Must(t, instance.Stop())
	harness.Must(t, p.standby.Demote())
	expectRefusal(t, harness.PrepareForTest(t, p.underOneName(port)), "has a later takeover")
}

// A headless service has one name for all servers. libpq gave it up after the first address, which was the standby's.
func TestOneNameForPrimaryAndStandby(t *testing.T) {
	p := startPostgresPair(t)
	port := harness.MustValue(harness.FreePort())(t)
	toStandby := forward(t, fmt.Sprint("127.0.0.2:", port), p.standby.Port)
	forward(t, fmt.Sprint("127.0.0.3:", port), p.primary.Port)
	instance := harness.Start(t, p.underOneName(port))
	put(t, instance, "before")

	setReadOnly(t, p.primary, "on")
	harness.Must(t, instance.Restart())
	expectValue(t, instance, "before")
	harness.Must(t, instance.Stop())
	harness.Must(t, toStandby.Close())
	expectRefusal(t, instance, "the address 127.0.0.2 of its host name does not answer")

	setReadOnly(t, p.primary, "off")
	// The process that stopped beside a read-only server has left its row, and would be missed as a witness.
	harness.MustValue(p.primary.Exec(p.database, "DELETE FROM keelson.instances"))(t)
	harness.Must(t, instance.Start())
	forward(t, fmt.Sprint("127.0.0.2:", port), p.standby.Port)
	p.promote()
	harness.Must(t, p.primary.Stop())
	put(t, instance, "after")
	expectNoBump(t, instance)
}
