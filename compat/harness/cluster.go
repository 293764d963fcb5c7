package harness

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// MemberOption changes member i of a new cluster after its ports are chosen, and before its name and peer URL are used.
type MemberOption func(i int, member *Server) error

// WithKinds gives member i the kind kinds[i].
func WithKinds(kinds ...Kind) MemberOption {
	return func(i int, m *Server) (err error) {
		m.Kind = kinds[i]
		m.LogFile = filepath.Join(m.Dir, string(m.Kind)+".log")
		m.Binary, err = serverBinary(m.Kind)
		return err
	}
}

// WithPeerTLS makes the peer URL https. `flags` say where the certificates come from.
func WithPeerTLS(flags ...string) MemberOption {
	return func(_ int, m *Server) error {
		m.PeerURL = strings.Replace(m.PeerURL, "http://", "https://", 1)
		m.Flags = slices.Concat(flags, m.Flags)
		return nil
	}
}

// InitialCluster is the value of --initial-cluster for these members.
func InitialCluster(members []*Server) string {
	var peers []string
	for _, m := range members {
		peers = append(peers, m.Name+"="+m.PeerURL)
	}
	return strings.Join(peers, ",")
}

// StartAll starts servers concurrently, because a member is not ready before it has a quorum.
func StartAll(servers ...*Server) error {
	errs := make([]error, len(servers))
	var group sync.WaitGroup
	for i, s := range servers {
		group.Go(func() { errs[i] = s.Start() })
	}
	group.Wait()
	return errors.Join(errs...)
}

// NewMutualTLSCluster is NewCluster with certificates required of clients and of peers, as kubeadm sets etcd up.
// It writes a new certificate authority to options.Dir. `size` may be 1.
func NewMutualTLSCluster(options Options, size int, each ...MemberOption) ([]*Server, error) {
	files, err := NewTLS(options.Dir)
	if err != nil {
		return nil, err
	}
	files.ClientAuth = true
	options.TLS = files
	return NewCluster(options, size, append([]MemberOption{WithPeerTLS(files.PeerFlags()...)}, each...)...)
}

// PrepareCluster is Prepare for the `size` members of one new cluster, in folders of their own below options.Dir.
func PrepareCluster(options Options, size int, each ...MemberOption) ([]*Server, error) {
	members := make([]*Server, size)
	for i := range members {
		one := options
		one.Name, one.Flags = fmt.Sprintf("m%d", i+1), slices.Clone(options.Flags)
		one.Dir = filepath.Join(options.Dir, one.Name)
		err := os.Mkdir(one.Dir, 0o700)
		if err == nil {
			members[i], err = Prepare(one)
		}
		for _, option := range each {
			if err == nil {
				err = option(i, members[i])
			}
		}
		if err != nil {
			return nil, err
		}
	}
	for _, m := range members {
		m.Flags = append(m.Flags, "--initial-cluster="+InitialCluster(members))
	}
	return members, nil
}

// NewCluster starts the members of PrepareCluster. The first one leads when it returns.
func NewCluster(options Options, size int, each ...MemberOption) ([]*Server, error) {
	members, err := PrepareCluster(options, size, each...)
	if err != nil {
		return nil, err
	}
	leader, err := 0, StartAll(members...)
	if err == nil {
		leader, err = AwaitLeader(members, members[0].ReadyTimeout)
	}
	if err != nil {
		for _, m := range members {
			m.Kill()
		}
		return nil, err
	}
	members[0], members[leader] = members[leader], members[0]
	return members, nil
}

// AwaitLeader gives the place in `members` of the one that leads, once all agree on it and have applied
// the same entries. REQUIRES: they are all members of the cluster, they run, and nobody writes.
func AwaitLeader(members []*Server, limit time.Duration) (int, error) {
	clients := make([]*clientv3.Client, len(members))
	for i, m := range members {
		var err error
		if clients[i], err = m.Client(); err != nil {
			return 0, err
		}
		defer clients[i].Close()
	}
	var leader int
	err := Poll(limit, func() (err error) {
		leader, err = agreedLeader(members, clients)
		return err
	})
	return leader, err
}

func agreedLeader(members []*Server, clients []*clientv3.Client) (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	leader, first := -1, (*clientv3.StatusResponse)(nil)
	for i, m := range members {
		status, err := clients[i].Status(ctx, m.ClientURL)
		if err != nil {
			return 0, fmt.Errorf("harness: status of %s: %w", m.Name, err)
		}
		if first == nil {
			first = status
		}
		if status.Leader != first.Leader || status.RaftAppliedIndex != first.RaftAppliedIndex {
			return 0, fmt.Errorf("harness: %s and %s do not agree yet", m.Name, members[0].Name)
		}
		if status.Header.MemberId == status.Leader {
			leader = i
		}
	}
	if leader < 0 {
		return 0, errors.New("harness: there is no leader yet")
	}
	return leader, nil
}
