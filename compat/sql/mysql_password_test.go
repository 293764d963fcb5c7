package sql

import (
	"fmt"
	"io"
	"net"
	osexec "os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

// askForThePassword acts as a MySQL 8 without TLS that has not cached the user. It returns the client's packets.
func askForThePassword(connection net.Conn) (received []string) {
	const flagsWithoutTLS = "\xff\xf7\xff\x02\x00\xff\x00" // between their halves are the character set and the status
	greeting := "\x0a8.4.2\x00\x09\x00\x00\x00a-nonce.\x00" + flagsWithoutTLS + "\x15" + strings.Repeat("\x00", 10) +
		"and-the-rest\x00caching_sha2_password\x00"
	for i, packet := range []string{greeting, "\x01\x04"} {
		header := []byte{byte(len(packet)), 0, 0, byte(2 * i)}
		for part := range slices.Chunk(append(header, packet...), 3) { // as a proxy may split it
			_, _ = connection.Write(part) // the read fails too
			time.Sleep(time.Millisecond)
		}
		if _, err := io.ReadFull(connection, header); err != nil {
			break
		}
		body := make([]byte, int(header[0])|int(header[1])<<8)
		_, _ = io.ReadFull(connection, body) // a part is as telling
		received = append(received, string(body))
	}
	return received
}

// Connector/C took the request for TLS as proof of it, and sent the bare password to a server without TLS.
//
//keelson:ci
func TestMySQLPasswordIsNotSentInPlaintext(t *testing.T) {
	t.Parallel()
	const requestForPublicKey = "\x02"
	for _, parameters := range []string{"", "tls=false", "tls=skip-verify", "tls=true"} {
		listener := harness.MustValue(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))(t)
		harness.Must(t, listener.SetDeadline(time.Now().Add(harness.Timeout)))
		command := osexec.CommandContext(t.Context(), harness.MustValue(harness.KeelsonBinary())(t), "bump-revision",
			fmt.Sprintf("--backend-url=mysql://keelson:s3cret@localhost:%d/store?%s", listener.Addr().(*net.TCPAddr).Port, parameters))
		harness.Must(t, command.Start())
		t.Cleanup(func() { _ = command.Wait() }) // it has failed, or the context has killed it
		connection := harness.MustValue(listener.Accept())(t)
		received := askForThePassword(connection)
		harness.Must(t, connection.Close())
		harness.Must(t, listener.Close())

		requiresTLS := parameters == "tls=skip-verify" || parameters == "tls=true"
		if requiresTLS && len(received) > 0 {
			t.Errorf("with %q, it logs in without TLS: %q", parameters, received)
		}
		if !requiresTLS && (len(received) != 2 || received[1] != requestForPublicKey) {
			t.Errorf("with %q, it sends %q", parameters, received)
		}
	}
}

// A server on another host that offered no TLS got a login, unless the URL forbade that.
//
//keelson:ci
func TestMySQLOnAnotherHostNeedsTLS(t *testing.T) {
	t.Parallel()
	const anotherHost = "127.1" // the resolver takes it for loopback, but Keelson resolves no names
	for parameters, logsIn := range map[string]bool{"": false, "tls=preferred": true, "tls=false": true} {
		listener := harness.MustValue(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))(t)
		harness.Must(t, listener.SetDeadline(time.Now().Add(harness.Timeout)))
		var output strings.Builder
		command := osexec.CommandContext(t.Context(), harness.MustValue(harness.KeelsonBinary())(t), "bump-revision",
			fmt.Sprintf("--backend-url=mysql://keelson:s3cret@%s:%d/store?%s", anotherHost, listener.Addr().(*net.TCPAddr).Port, parameters))
		command.Stderr = &output
		harness.Must(t, command.Start())
		connection := harness.MustValue(listener.Accept())(t)
		received := askForThePassword(connection)
		harness.Must(t, connection.Close())
		harness.Must(t, listener.Close())
		_ = command.Wait() // it fails either way

		if (len(received) > 0) != logsIn || strings.Contains(output.String(), "allow plaintext with tls=false") == logsIn {
			t.Errorf("with %q, it sends %q and says: %s", parameters, received, &output)
		}
	}
}
