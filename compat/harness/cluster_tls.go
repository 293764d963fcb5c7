package harness

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// NewMutualTLSCluster is NewCluster with certificates required of clients and of peers, as kubeadm sets etcd up.
// It writes a new certificate authority to options.Dir. `size` may be 1.
func NewMutualTLSCluster(options Options, size int) ([]*Server, error) {
	files, err := NewTLS(options.Dir)
	if err != nil {
		return nil, err
	}
	files.ClientAuth = true
	members := make([]*Server, size)
	urls := make([]string, size)
	for i := range members {
		one := options
		one.Name, one.TLS = fmt.Sprintf("m%d", i+1), files
		one.Dir = filepath.Join(options.Dir, one.Name)
		if err := os.Mkdir(one.Dir, 0o700); err != nil {
			return nil, err
		}
		if members[i], err = Prepare(one); err != nil {
			return nil, err
		}
		members[i].PeerURL = strings.Replace(members[i].PeerURL, "http://", "https://", 1)
		urls[i] = one.Name + "=" + members[i].PeerURL
	}
	errs := make([]error, size)
	var started sync.WaitGroup
	for i, m := range members {
		m.Flags = slices.Concat(files.PeerFlags(), m.Flags, []string{"--initial-cluster=" + strings.Join(urls, ",")})
		started.Go(func() { errs[i] = m.Start() })
	}
	started.Wait()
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
