package harness

import (
	"fmt"
	"math/rand/v2"
	"net"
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
)

// FreePort gives a loopback port that nothing listens on and that this process has not given before.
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

// portTaken requires portLock.
func portTaken(port int) bool {
	return portsUsed[port] || firstEtcdTestPort <= port && port <= lastEtcdTestPort
}

// reservePorts reports whether all ports in [from, to) were free.
func reservePorts(from, to int) bool {
	portLock.Lock()
	defer portLock.Unlock()
	for port := from; port < to; port++ {
		if portTaken(port) {
			return false
		}
		portsUsed[port] = true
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
	for range 1000 {
		port := firstPort + rand.IntN(lastPort-firstPort)
		if portTaken(port) {
			continue
		}
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			continue
		}
		portsUsed[port] = true
		return listener, port, nil
	}
	return nil, 0, fmt.Errorf("harness: no free port between %d and %d", firstPort, lastPort)
}
