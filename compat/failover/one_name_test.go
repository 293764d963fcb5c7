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

// A headless service has one name for all servers. libpq gave it up after the first address, which was the standby's.
func TestOneNameForPrimaryAndStandby(t *testing.T) {
	p := startPostgresPair(t)
	port := harness.MustValue(harness.FreePort())(t)
	toStandby := forward(t, fmt.Sprint("127.0.0.2:", port), p.standby.Port)
	forward(t, fmt.Sprint("127.0.0.3:", port), p.primary.Port)
	hosts := filepath.Join(t.TempDir(), "hosts")
	harness.Must(t, os.WriteFile(hosts, []byte("127.0.0.1 localhost\n127.0.0.2 db\n127.0.0.3 db\n"), 0o644))
	instance := harness.Start(t, harness.Options{
		Kind:     harness.Postgres,
		Database: strings.Replace(p.url(port), "127.0.0.1", "db", 1) + "&target_session_attrs=read-write",
		Env:      []string{"RESOLV_MULTI=on"},
		Before:   []string{"unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, hosts},
	})
	put(t, instance, "before")

	setReadOnly(t, p.primary, "on")
	harness.Must(t, instance.Restart())
	expectValue(t, instance, "before")
	harness.Must(t, instance.Stop())
	harness.Must(t, toStandby.Close())
	expectRefusal(t, instance, "the address 127.0.0.2 of its host name does not answer")

	setReadOnly(t, p.primary, "off")
	harness.Must(t, instance.Start())
	forward(t, fmt.Sprint("127.0.0.2:", port), p.standby.Port)
	p.promote()
	harness.Must(t, p.primary.Stop())
	put(t, instance, "after")
	expectNoBump(t, instance)
}
