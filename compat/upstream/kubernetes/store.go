package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"strings"
)

// DefaultPrefix is the parent of the key prefixes of runs against an existing store.
const DefaultPrefix = "/keelson-conformance"

// Store says how kube-apiserver reaches and uses a store.
type Store struct {
	Endpoints                 []string
	CAFile, CertFile, KeyFile string
	Prefix                    string // of all keys
	Compact                   bool   // kube-apiserver may compact the store
}

// storeFunc runs the specs on a store. It has stopped writing when it returns.
type storeFunc func(ctx context.Context, store Store) error

// Normalize validates values from the command line. It adds missing URL schemes and makes paths absolute.
func (s *Store) Normalize() (err error) {
	if (s.CertFile == "") != (s.KeyFile == "") {
		return errors.New("--cert and --key must be given together")
	}
	scheme := "http"
	if s.CAFile != "" || s.CertFile != "" || s.usesTLS() {
		scheme = "https"
	}
	for i, endpoint := range s.Endpoints {
		if !strings.Contains(endpoint, "://") {
			endpoint = scheme + "://" + endpoint
		}
		endpoint = strings.TrimSuffix(endpoint, "/")
		parsed, err := url.Parse(endpoint)
		if err != nil || parsed.Hostname() == "" || parsed.Port() == "" || endpoint != scheme+"://"+parsed.Host {
			// The value is not quoted: it may hold a password.
			return fmt.Errorf("endpoint %d of --endpoints must have the form %s://HOST:PORT", i+1, scheme)
		}
		s.Endpoints[i] = endpoint
	}
	for _, file := range []*string{&s.CAFile, &s.CertFile, &s.KeyFile} {
		if *file != "" && err == nil {
			*file, err = filepath.Abs(*file)
		}
	}
	s.Prefix = path.Join("/", cmp.Or(s.Prefix, DefaultPrefix)) // as kube-apiserver cleans it
	return err
}

func (s *Store) usesTLS() bool { return strings.HasPrefix(s.Endpoints[0], "https://") }

// addresses returns the endpoints as HOST:PORT.
func (s *Store) addresses() (addresses []string) {
	for _, endpoint := range s.Endpoints {
		_, address, _ := strings.Cut(endpoint, "://")
		addresses = append(addresses, address)
	}
	return addresses
}

func (s *Store) apiServerFlags() []string {
	interval := "0" // also keeps kube-apiserver away from compact_rev_key, its only key outside the prefix
	if s.Compact {
		interval = "1m" // a spec waits for it
	}
	return []string{
		"--etcd-servers=" + strings.Join(s.Endpoints, ","), "--etcd-prefix=" + s.Prefix,
		"--etcd-cafile=" + s.CAFile, "--etcd-certfile=" + s.CertFile, "--etcd-keyfile=" + s.KeyFile,
		"--etcd-compaction-interval=" + interval,
	}
}
