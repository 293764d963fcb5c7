package interop

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"keelson/compat/harness"
)

// Clients in Python and Rust ping every few seconds to notice a dead line. etcd's rule about that is
// its plaintext server's; over https, which Go's own server serves, their watches were lost here.
func TestPingsOfClients(t *testing.T) {
	s := start(t)
	config := s.clientTLS.Clone()
	config.NextProtos = []string{http2.NextProtoTLS}
	secure, err := tls.Dial("tcp", s.overTLS, config)
	harness.Must(t, err)
	if last := pingOften(t, secure); last != nil {
		t.Errorf("over TLS: %v", last)
	}
	plain, err := net.Dial("tcp", s.plain)
	harness.Must(t, err)
	if last := pingOften(t, plain); last == nil || string(last.DebugData()) != "too_many_pings" {
		t.Errorf("in plaintext: %v", last)
	}
}

// pingOften sends twenty PINGs in a row and waits for each acknowledgement. It gives the GOAWAY that
// comes in between.
func pingOften(t *testing.T, conn net.Conn) *http2.GoAwayFrame {
	t.Helper()
	defer conn.Close()
	harness.Must(t, conn.SetDeadline(time.Now().Add(20*time.Second)))
	if _, err := io.WriteString(conn, http2.ClientPreface); err != nil {
		t.Fatal(err)
	}
	framer := http2.NewFramer(conn, conn)
	harness.Must(t, framer.WriteSettings())
	for i := range 20 {
		harness.Must(t, framer.WritePing(false, [8]byte{byte(i)}))
		for acknowledged := false; !acknowledged; {
			frame, err := framer.ReadFrame()
			if err != nil {
				t.Fatalf("PING %d: %v", i, err)
			}
			switch f := frame.(type) {
			case *http2.PingFrame:
				acknowledged = f.IsAck()
			case *http2.GoAwayFrame:
				return f
			}
		}
	}
	return nil
}
