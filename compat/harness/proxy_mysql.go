package harness

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
)

const mysqlHeader = 4 // three bytes of length, and a sequence number

func readMySQLPacket(from *bufio.Reader) ([]byte, error) {
	header, err := from.Peek(mysqlHeader)
	if err != nil {
		return nil, err
	}
	packet := make([]byte, mysqlHeader+binary.LittleEndian.Uint32(header)&0xffffff)
	_, err = io.ReadFull(from, packet)
	return packet, err
}

// fromMySQLClient relies on one packet holding the whole transaction that appends.
func (l *link) fromMySQLClient() {
	defer l.proxy.leave(l)
	reader := bufio.NewReaderSize(l.client, 1<<16)
	for {
		packet, err := readMySQLPacket(reader)
		if err != nil {
			return
		}
		appends := bytes.Contains(packet, []byte("_log (seq")) && bytes.Contains(packet, []byte("; COMMIT"))
		l.lock.Lock()
		l.appends = appends
		l.lock.Unlock()
		if appends && l.proxy.spring(BeforeCommit) || !l.send(l.server, packet) {
			return
		}
	}
}

// endsResponse recognizes an error, and an OK without further results whose counts have one byte each.
func endsResponse(body []byte) bool {
	const moreResults = 0x08
	return len(body) >= 5 && (body[0] == 0xff || body[0] == 0 && body[3]&moreResults == 0)
}

func (l *link) fromMySQLServer() {
	defer l.leaveUnlessDropped()
	reader := bufio.NewReaderSize(l.server, 1<<16)
	for {
		packet, err := readMySQLPacket(reader)
		if err != nil || l.isAppending() && endsResponse(packet[mysqlHeader:]) && l.proxy.spring(AfterCommit) {
			return
		}
		if !l.send(l.client, packet) {
			return
		}
	}
}
