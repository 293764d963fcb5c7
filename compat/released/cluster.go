package released

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"keelson/compat/harness"
)

// Members dial the peer URLs stored in their data, so these cannot be picked at run time. They have a loopback address
// of their own, and ports below those of the harness.
const (
	peerHost = "127.90.0.1"
	lockPort = 11380 // held while the three ports after it are in use, so that concurrent test runs take turns
)

// Cluster is the three members of a release, in the files cluster-m1.tar.xz to cluster-m3.tar.xz and cluster.txt.
type Cluster struct {
	Members []*harness.Server
	lock    net.Listener
}

// NewCluster prepares the members below `folder` without starting them. An empty `binary` is the built server.
func NewCluster(binary, folder string) (*Cluster, error) {
	c := &Cluster{}
	for i := 1; i <= 3; i++ {
		name := fmt.Sprintf("m%d", i)
		m, err := harness.Prepare(harness.Options{Kind: harness.Native, Name: name, Dir: filepath.Join(folder, name),
			Binary: binary})
		if err == nil {
			err = os.Mkdir(m.Dir, 0o700)
		}
		if err != nil {
			return nil, err
		}
		m.PeerURL = fmt.Sprintf("http://%s:%d", peerHost, lockPort+i)
		c.Members = append(c.Members, m)
	}
	for _, m := range c.Members {
		m.Flags = []string{"--advertise-client-urls=http://localhost:2379", "--initial-cluster=" + harness.InitialCluster(c.Members)}
	}
	return c, harness.Poll(harness.Timeout, func() (err error) {
		c.lock, err = net.Listen("tcp", fmt.Sprintf("%s:%d", peerHost, lockPort))
		return err
	})
}

// Close kills the members and releases their ports.
func (c *Cluster) Close() {
	for _, m := range c.Members {
		m.Kill()
	}
	_ = c.lock.Close()
}

// Each runs an action on all members concurrently.
func (c *Cluster) Each(action func(*harness.Server) error) error {
	results := make(chan error)
	for _, m := range c.Members {
		go func() { results <- action(m) }()
	}
	var err error
	for range c.Members {
		err = errors.Join(err, <-results)
	}
	return err
}

// View waits until the members have applied the same entries, and returns the view that all of them must share.
func (c *Cluster) View() ([]string, error) {
	leader, err := harness.AwaitLeader(c.Members, limit)
	if err != nil {
		return nil, err
	}
	wanted, err := View(c.Members[leader])
	if err != nil {
		return nil, err
	}
	return wanted, c.Each(func(m *harness.Server) error {
		found, err := View(m)
		if difference := Difference(wanted, found); err == nil && difference != "" {
			err = fmt.Errorf("%s differs from the leader: %s", m.Name, difference)
		}
		return err
	})
}

func storeOf(m *harness.Server) Store { return Store{Name: "cluster-" + m.Name, Kind: harness.Native} }

// Pack kills the members and writes their data directories into the release's folder.
func (c *Cluster) Pack(release string) error {
	return c.Each(func(m *harness.Server) error {
		m.Kill()
		return storeOf(m).Pack(m, release)
	})
}

// Unpack restores the data directories of a release.
func (c *Cluster) Unpack(release string) error {
	return c.Each(func(m *harness.Server) error {
		_, err := storeOf(m).Unpack(release, m.Dir)
		return err
	})
}
