package main

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"keelson/compat/harness"
)

const (
	floorName = "floor"
	// About a request without a value, or an acknowledgement.
	smallMessage = 64
)

// floorTable compares Keelson's CPU time in the headline with that of its TLS records, TCP segments and syncs alone,
// if all concurrent requests shared one batch.
func (r *runner) floorTable() (table, error) {
	t := table{Name: floorName, Title: "TLS, TCP and sync alone", Servers: []string{floorName, "keelson"}}
	var rounds []map[string]float64
	err := r.inFolder(func() error {
		meter := floorMeter{directory: r.root}
		meter.files, meter.err = harness.NewTLS(r.root)
		for range r.size.rounds {
			rounds = append(rounds, floors(r.shape, r.size.listed, meter.exchange, meter.sync))
		}
		return meter.err
	})
	seen := map[string]bool{}
	for _, g := range r.measuredGoals() {
		if seen[g.phase] { // the first row of each phase is its CPU time
			continue
		}
		seen[g.phase] = true
		values := [][]float64{nil, r.row(g).Rounds[len(r.contenders)-1]}
		for _, round := range rounds {
			values[0] = append(values[0], g.figure(sample{ops: 1, cpu: round[g.phase], whole: round[g.phase]}))
		}
		t.Rows = append(t.Rows, newRow(g.what, values, map[string]bound{"list": atMost(1.3), "watch": atMost(1.3)}[g.phase]))
	}
	return t, err
}

// floors gives the CPU seconds of all members for one operation of each phase. `exchange` is the cost of receiving one
// message and sending one, and `sync` that of making bytes durable.
func floors(s shape, listed int, exchange func(in, out int) float64, sync func(bytes int) float64) map[string]float64 {
	const page = 500
	members, followers, value := float64(s.members), float64(s.members-1), s.valueBytes
	// Both ends of a message between members and its response.
	hop := func(bytes int) float64 { return exchange(bytes, smallMessage) + exchange(smallMessage, bytes) }
	readIndex := min(followers, 1) * hop(smallMessage)
	writes := func(batch int) float64 {
		each, senders := max(batch/connections, 1), min(batch, s.members)
		forwarding := float64(senders) * followers / members * hop(batch/senders*value)
		return exchange(each*value, each*smallMessage)/float64(each) +
			(forwarding+followers*hop(batch*value)+members*sync(batch*value))/float64(batch)
	}
	const gets, events = callers / connections, updaters * watcherCount / connections
	return map[string]float64{
		"create":   writes(callers),
		"get":      exchange(gets*smallMessage, gets*value)/gets + members*readIndex/callers,
		"list":     float64(listed) / page * (exchange(smallMessage, page*value) + readIndex),
		"watch":    exchange(smallMessage, events*2*value)/events + writes(updaters)/watcherCount,
		loneCreate: writes(1),
		loneGet:    exchange(smallMessage, value) + readIndex,
	}
}

// floorMeter measures on this machine. After an error, which it keeps, its figures are 0.
type floorMeter struct {
	directory string
	files     *harness.TLS
	err       error
}

func (m *floorMeter) ok(err error) bool {
	m.err = errors.Join(m.err, err)
	return m.err == nil
}

// cpuPerStep repeats a step on one thread, and gives that thread's CPU seconds for each.
func (m *floorMeter) cpuPerStep(step func(i int) error) float64 {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Timespec
	m.ok(errors.Join(step(0), unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &before)))
	steps := 0
	for start := time.Now(); m.err == nil && (steps == 0 || time.Since(start) < 150*time.Millisecond); steps++ {
		m.ok(step(steps))
	}
	if !m.ok(unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &after)) {
		return 0
	}
	return float64(after.Nano()-before.Nano()) / 1e9 / float64(steps)
}

// sync overwrites existing blocks, which is the cheapest way.
func (m *floorMeter) sync(bytes int) float64 {
	const batches = 4
	file, err := os.Create(filepath.Join(m.directory, "log"))
	if !m.ok(err) {
		return 0
	}
	defer file.Close()
	batch := make([]byte, bytes)
	write := func(i int) error {
		_, err := file.WriteAt(batch, int64(i%batches*bytes))
		return errors.Join(err, unix.Fdatasync(int(file.Fd())))
	}
	for i := range batches {
		m.ok(write(i))
	}
	return m.cpuPerStep(write)
}

// blockingConn keeps the work of a connection on the calling thread, and sends many TLS records with one call.
type blockingConn struct {
	net.Conn
	in  *bufio.Reader
	out *bufio.Writer
}

func (c blockingConn) Write(bytes []byte) (int, error) { return c.out.Write(bytes) }
func (c blockingConn) Read(bytes []byte) (int, error) {
	if err := c.out.Flush(); err != nil {
		return 0, err
	}
	return c.in.Read(bytes)
}

func (m *floorMeter) exchange(in, out int) float64 {
	if m.err != nil {
		return 0
	}
	pair, pairErr := tls.LoadX509KeyPair(m.files.ServerCert, m.files.ServerKey)
	config, configErr := m.files.ClientConfig(false)
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if !m.ok(errors.Join(pairErr, configErr, err)) {
		return 0
	}
	defer listener.Close()
	dialed, err := net.Dial("tcp", listener.Addr().String())
	if !m.ok(err) {
		return 0
	}
	config.ServerName = "localhost"
	go func() {
		client, request, response := tls.Client(dialed, config), make([]byte, in), make([]byte, out)
		defer client.Close()
		for err := error(nil); err == nil; _, err = io.ReadFull(client, response) {
			_, _ = client.Write(request) // the read fails too
		}
	}()
	accepted, err := listener.AcceptTCP()
	if !m.ok(err) {
		return 0
	}
	socket, err := accepted.File()
	if !m.ok(errors.Join(err, accepted.Close(), unix.SetNonblock(int(socket.Fd()), false))) {
		return 0
	}
	defer socket.Close()
	server := tls.Server(blockingConn{accepted, bufio.NewReaderSize(socket, 64<<10), bufio.NewWriterSize(socket, 128<<10)},
		&tls.Config{Certificates: []tls.Certificate{pair}, DynamicRecordSizingDisabled: true})
	request, response := make([]byte, in), make([]byte, out)
	return m.cpuPerStep(func(int) error {
		_, err := io.ReadFull(server, request)
		if err == nil {
			_, err = server.Write(response)
		}
		return err
	})
}
