package harness

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// NewCluster starts `size` servers as the members of one new cluster, in folders of their own below options.Dir.
// The first one leads when it returns.
func NewCluster(options Options, size int) ([]*Server, error) {
	return newCluster(options, size, func(*Server) {})
}

// newCluster lets `adjust` change each prepared member before its peer URL is used.
func newCluster(options Options, size int, adjust func(*Server)) ([]*Server, error) {
	members := make([]*Server, size)
	var named []string
	for i := range members {
		one := options
		one.Name = fmt.Sprintf("m%d", i+1)
		one.Dir = filepath.Join(options.Dir, one.Name)
		err := os.Mkdir(one.Dir, 0o700)
		if err == nil {
			members[i], err = Prepare(one)
		}
		if err != nil {
			return nil, err
		}
		adjust(members[i])
		named = append(named, one.Name+"="+members[i].PeerURL)
	}
	started := make(chan error)
	for _, m := range members {
		m.Flags = append(append([]string{}, m.Flags...), "--initial-cluster="+strings.Join(named, ","))
		go func() { started <- m.Start() }()
	}
	var errs []error
	for range members {
		errs = append(errs, <-started)
	}
	leader, err := 0, errors.Join(errs...)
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
	for end := time.Now().Add(limit); ; time.Sleep(20 * time.Millisecond) {
		leader, err := agreedLeader(members, clients)
		if err == nil || time.Now().After(end) {
			return leader, err
		}
	}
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
