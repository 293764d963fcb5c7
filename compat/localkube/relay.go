package localkube

import (
	"io"
	"net"
	"sync"
)

// Relay forwards TCP connections to an address that can change. It is safe for concurrent use.
type Relay struct {
	listener net.Listener

	lock    sync.Mutex
	resumed *sync.Cond
	target  string // empty while paused
	clients map[net.Conn]bool
}

// NewRelay serves until the listener is closed.
func NewRelay(listener net.Listener, target string) *Relay {
	r := &Relay{listener: listener, target: target, clients: map[net.Conn]bool{}}
	r.resumed = sync.NewCond(&r.lock)
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go r.forward(client)
		}
	}()
	return r
}

// Pause closes all connections. New ones wait for Resume: if they were refused, gRPC would back off for seconds.
func (r *Relay) Pause() {
	r.lock.Lock()
	defer r.lock.Unlock()
	r.target = ""
	for client := range r.clients {
		_ = client.Close()
	}
}

// Resume forwards the waiting connections, and later ones, to HOST:PORT.
func (r *Relay) Resume(target string) {
	r.lock.Lock()
	defer r.lock.Unlock()
	r.target = target
	r.resumed.Broadcast()
}

func (r *Relay) forward(client net.Conn) {
	r.lock.Lock()
	for r.target == "" {
		r.resumed.Wait()
	}
	target := r.target
	r.clients[client] = true
	r.lock.Unlock()
	defer func() {
		_ = client.Close()
		r.lock.Lock()
		defer r.lock.Unlock()
		delete(r.clients, client)
	}()
	server, err := net.DialTimeout("tcp", target, requestTimeout)
	if err != nil {
		return
	}
	defer server.Close()
	go func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	}()
	_, _ = io.Copy(client, server)
}
