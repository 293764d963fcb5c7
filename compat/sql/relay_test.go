package sql

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"testing"

	"keelson/compat/harness"
)

// serverMessage is one message of PostgreSQL's protocol, without its length.
type serverMessage struct {
	kind byte
	body []byte
}

// messageFilter gives what a client gets in place of a message of the server.
type messageFilter func(serverMessage) []serverMessage

// startRelay forwards a free port to a PostgreSQL without TLS. Each connection has a filter of its own.
func startRelay(t *testing.T, target int, newFilter func() messageFilter) (port int) {
	listener := harness.MustValue(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go relay(client, target, newFilter())
		}
	}()
	return listener.Addr().(*net.TCPAddr).Port
}

func relay(client net.Conn, target int, filter messageFilter) {
	defer func() { _ = client.Close() }()
	server, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", target))
	if err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	}()
	const lengthBytes = 4
	from := bufio.NewReader(server)
	for {
		var head [1 + lengthBytes]byte
		if _, err := io.ReadFull(from, head[:]); err != nil {
			return
		}
		body := make([]byte, binary.BigEndian.Uint32(head[1:])-lengthBytes)
		if _, err := io.ReadFull(from, body); err != nil {
			return
		}
		for _, message := range filter(serverMessage{head[0], body}) {
			out := binary.BigEndian.AppendUint32([]byte{message.kind}, uint32(len(message.body)+lengthBytes))
			if _, err := client.Write(append(out, message.body...)); err != nil {
				return
			}
		}
	}
}
