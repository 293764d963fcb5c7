package harness

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"time"
)

// Lines are the network between servers of this machine. Each is dialled through a gate of its own; who dials is
// known by the process that has the socket. So what one server sends to another can be held or slowed, each way for
// itself. What was held comes late, as with TCP over a network that heals. TLS passes untouched.
type Lines struct {
	// Latency is added each way, also after Heal. Set it before Connect.
	Latency time.Duration

	lock      sync.Mutex
	changed   *sync.Cond // something was released or closed
	servers   []*Server
	listeners []net.Listener
	held      map[way]bool
	delay     time.Duration
	crossings map[*crossing]bool
	done      bool
}

// way is one direction between two servers.
type way struct{ from, to *Server }

// crossing is one connection through a gate.
type crossing struct{ dialler, dialled net.Conn }

// NewLines is a network without servers.
func NewLines() *Lines {
	l := &Lines{held: map[way]bool{}, crossings: map[*crossing]bool{}}
	l.changed = sync.NewCond(&l.lock)
	return l
}

// Connect puts a gate before the peer URL of a server that was prepared and not started: it listens there, and
// announces the gate.
func (l *Lines) Connect(s *Server) error {
	listener, port, err := listenOnFreePort()
	if err != nil {
		return err
	}
	scheme, target, _ := strings.Cut(s.PeerURL, "://")
	s.Flags = append(s.Flags, "--listen-peer-urls="+s.PeerURL)
	s.PeerURL = fmt.Sprintf("%s://127.0.0.1:%d", scheme, port)
	l.lock.Lock()
	l.servers = append(l.servers, s)
	l.listeners = append(l.listeners, listener)
	l.lock.Unlock()
	go acceptAll(listener, func(conn net.Conn) { l.join(conn, s, target) })
	return nil
}

// Hold lets nothing pass from one server to another until Heal; connections stay open, and new ones are made.
func (l *Lines) Hold(from, to *Server) {
	l.lock.Lock()
	defer l.lock.Unlock()
	l.held[way{from, to}] = true
}

// Slow delays whatever passes, until Heal.
func (l *Lines) Slow(delay time.Duration) {
	l.lock.Lock()
	defer l.lock.Unlock()
	l.delay = delay
}

// Heal ends Hold and Slow.
func (l *Lines) Heal() {
	l.lock.Lock()
	defer l.lock.Unlock()
	l.held, l.delay = map[way]bool{}, 0
	l.changed.Broadcast()
}

// Cut breaks all connections, with what is held.
func (l *Lines) Cut() {
	l.lock.Lock()
	defer l.lock.Unlock()
	for c := range l.crossings {
		l.endLocked(c)
	}
}

// Close ends the network.
func (l *Lines) Close() {
	l.lock.Lock()
	for _, listener := range l.listeners {
		_ = listener.Close()
	}
	l.done = true
	l.lock.Unlock()
	l.Cut()
}

func (l *Lines) endLocked(c *crossing) {
	if l.crossings[c] {
		delete(l.crossings, c)
		reset(c.dialler)
		reset(c.dialled)
		l.changed.Broadcast()
	}
}

func (l *Lines) join(conn net.Conn, to *Server, target string) {
	from := l.dialler(conn)
	dialled, err := net.DialTimeout("tcp", target, 5*time.Second)
	if from == nil || err != nil {
		reset(conn)
		if err == nil {
			reset(dialled)
		}
		return
	}
	c := &crossing{conn, dialled}
	l.lock.Lock()
	l.crossings[c] = true
	if l.done {
		l.endLocked(c)
	}
	l.lock.Unlock()
	go l.carry(c, conn, dialled, way{from, to})
	l.carry(c, dialled, conn, way{to, from})
}

// carry takes one direction of a connection until that ends, of which the other side hears no earlier than it may.
func (l *Lines) carry(c *crossing, from, to net.Conn, along way) {
	buffer, arriving := make([]byte, 1<<15), delayed(from, l.Latency)
	defer arriving.Close()
	for {
		n, ended := arriving.Read(buffer)
		l.lock.Lock()
		for l.held[along] && l.crossings[c] {
			l.changed.Wait()
		}
		delay := l.delay
		l.lock.Unlock()
		time.Sleep(delay)
		if _, err := to.Write(buffer[:n]); ended != nil || err != nil {
			l.lock.Lock()
			l.endLocked(c)
			l.lock.Unlock()
			return
		}
	}
}

// dialler gives the server whose process has the other end of a connection; nil if it is gone.
func (l *Lines) dialler(conn net.Conn) *Server {
	for range 200 { // the id of a process that has just been started may not be known yet
		remote, _ := conn.RemoteAddr().(*net.TCPAddr)
		local, _ := conn.LocalAddr().(*net.TCPAddr)
		socket, err := socketAt(remote, local)
		if err != nil {
			panic(err) // nothing could be told apart
		}
		if socket == "" {
			return nil
		}
		l.lock.Lock()
		servers := l.servers
		l.lock.Unlock()
		for _, s := range servers {
			if hasOpen(s.Pid(), socket) {
				return s
			}
		}
		time.Sleep(5 * time.Millisecond)
	}
	return nil
}
