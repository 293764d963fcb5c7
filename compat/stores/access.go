package stores

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"strings"
)

// DefaultPrefix is the parent of the key prefixes of runs against an existing store.
const DefaultPrefix = "/keelson-conformance"

// Access says how kube-apiserver reaches and uses a store.
type Access struct {
	Endpoints                 []string
	CAFile, CertFile, KeyFile string
	Prefix                    string // of all keys
	Compact                   bool   // kube-apiserver may compact the store
}

// AddFlags defines the flags that go with the endpoints of an existing store.
func (a *Access) AddFlags(flags *flag.FlagSet) {
	flags.StringVar(&a.CAFile, "cacert", "", "")
	flags.StringVar(&a.CertFile, "cert", "", "")
	flags.StringVar(&a.KeyFile, "key", "", "")
	flags.StringVar(&a.Prefix, "key-prefix", "", "")
	flags.BoolVar(&a.Compact, "allow-compaction", false, "")
}

// Normalize validates values from the command line. It adds missing URL schemes and makes paths absolute.
func (a *Access) Normalize() (err error) {
	if (a.CertFile == "") != (a.KeyFile == "") {
		return errors.New("--cert and --key must be given together")
	}
	scheme := "http"
	if a.CAFile != "" || a.CertFile != "" || a.usesTLS() {
		scheme = "https"
	}
	for i, endpoint := range a.Endpoints {
		if !strings.Contains(endpoint, "://") {
			endpoint = scheme + "://" + endpoint
		}
		endpoint = strings.TrimSuffix(endpoint, "/")
		parsed, err := url.Parse(endpoint)
		if err != nil || parsed.Hostname() == "" || parsed.Port() == "" || endpoint != scheme+"://"+parsed.Host {
			// The value is not quoted: it may hold a password.
			return fmt.Errorf("endpoint %d must have the form %s://HOST:PORT", i+1, scheme)
		}
		a.Endpoints[i] = endpoint
	}
	for _, file := range []*string{&a.CAFile, &a.CertFile, &a.KeyFile} {
		if *file != "" && err == nil {
			*file, err = filepath.Abs(*file)
		}
	}
	a.Prefix = path.Join("/", cmp.Or(a.Prefix, DefaultPrefix)) // as kube-apiserver cleans it
	return err
}

func (a *Access) usesTLS() bool { return strings.HasPrefix(a.Endpoints[0], "https://") }

// Addresses returns the endpoints as HOST:PORT.
func (a *Access) Addresses() (addresses []string) {
	for _, endpoint := range a.Endpoints {
		_, address, _ := strings.Cut(endpoint, "://")
		addresses = append(addresses, address)
	}
	return addresses
}

// APIServerFlags point a kube-apiserver at the store.
func (a *Access) APIServerFlags() []string {
	interval := "0" // also keeps kube-apiserver away from compact_rev_key, its only key outside the prefix
	if a.Compact {
		interval = "1m" // a conformance spec waits for it
	}
	return []string{
		"--etcd-servers=" + strings.Join(a.Endpoints, ","), "--etcd-prefix=" + a.Prefix,
		"--etcd-cafile=" + a.CAFile, "--etcd-certfile=" + a.CertFile, "--etcd-keyfile=" + a.KeyFile,
		"--etcd-compaction-interval=" + interval,
	}
}
