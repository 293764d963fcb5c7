package harness

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"syscall"
)

// Ports lie below Linux's range for outgoing connections (32768 and up): a server that is down for a
// restart must not find its port taken by some client's connection.
const (
	firstPort = 12000
	lastPort  = 32000
	// etcd's own tests use these fixed ports, and may run at the same time.
	firstEtcdTestPort = 20000
	lastEtcdTestPort  = 20099
)

var (
	portLock  sync.Mutex
	portsUsed = map[int]bool{}
	// Suites run side by side, and a server that is down must keep its port. So a process locks one byte of this
	// file for each port that it gives, until it exits.
	portClaims = sync.OnceValues(func() (*os.File, error) {
		return os.OpenFile(fmt.Sprintf("/tmp/keelson-test-ports-%d", os.Getuid()), os.O_RDWR|os.O_CREATE, 0o600)
	})
)

// FreePort gives a loopback port that nothing listens on and that no running test process has given.
//
// A process that another test starts right now has a copy of the probing socket until it executes its program:
// closed here, the port would still be taken for that moment. So none starts while the port is probed.
func FreePort() (int, error) { return FreePorts(1) }

// FreePorts gives the first of `count` consecutive such ports.
func FreePorts(count int) (int, error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	for {
		listener, first, err := listenOnFreePort()
		if err != nil {
			return 0, err
		}
		if err := listener.Close(); err != nil || reservePorts(first+1, first+count) {
			return first, err
		}
	}
}

// claimPort reports whether the port is now this process's, and was not before. It requires portLock.
func claimPort(claims *os.File, port int) bool {
	if portsUsed[port] || firstEtcdTestPort <= port && port <= lastEtcdTestPort {
		return false
	}
	lock := syscall.Flock_t{Type: syscall.F_WRLCK, Start: int64(port), Len: 1}
	portsUsed[port] = syscall.FcntlFlock(claims.Fd(), syscall.F_SETLK, &lock) == nil
	return portsUsed[port]
}

// reservePorts reports whether all ports in [from, to) were free.
func reservePorts(from, to int) bool {
	portLock.Lock()
	defer portLock.Unlock()
	claims, err := portClaims()
	for port := from; port < to; port++ {
		if err != nil || !claimPort(claims, port) {
			return false
		}
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil || listener.Close() != nil {
			return false
		}
	}
	return true
}

// listenOnFreePort is for who listens in this process: the port is never let go in between.
func listenOnFreePort() (net.Listener, int, error) {
	portLock.Lock()
	defer portLock.Unlock()
	claims, err := portClaims()
	if err != nil {
		return nil, 0, err
	}
	for range 1000 {
		port := firstPort + rand.IntN(lastPort-firstPort)
		if !claimPort(claims, port) {
			continue
		}
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			continue
		}
		return listener, port, nil
	}
	return nil, 0, fmt.Errorf("harness: no free port between %d and %d", firstPort, lastPort)
}
