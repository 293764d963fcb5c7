package harness

import (
	"slices"
	"strings"
)

// NewMutualTLSCluster is NewCluster with certificates required of clients and of peers, as kubeadm sets etcd up.
// It writes a new certificate authority to options.Dir. `size` may be 1.
func NewMutualTLSCluster(options Options, size int) ([]*Server, error) {
	files, err := NewTLS(options.Dir)
	if err != nil {
		return nil, err
	}
	files.ClientAuth = true
	options.TLS = files
	return newCluster(options, size, func(m *Server) {
		m.PeerURL = strings.Replace(m.PeerURL, "http://", "https://", 1)
		m.Flags = slices.Concat(files.PeerFlags(), m.Flags)
	})
}
