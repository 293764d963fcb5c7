package harness

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"time"
)

// TLS holds the files of a throw-away authority, a server certificate for loopback and a client
// certificate (common name "client").
type TLS struct {
	CAFile, ServerCert, ServerKey, ClientCert, ClientKey string
	// ClientAuth makes the server demand a certificate of the authority.
	ClientAuth bool
	pool       *x509.CertPool
	ca         *authority
}

type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// NewTLS writes a fresh authority and its certificates to `folder`.
func NewTLS(folder string) (*TLS, error) { return NewTLSValidFor(folder, 24*time.Hour) }

// NewTLSValidFor is NewTLS with another lifetime of the authority and of all its certificates.
func NewTLSValidFor(folder string, lifetime time.Duration) (*TLS, error) {
	ca, err := newAuthority(time.Now().Add(lifetime))
	if err != nil {
		return nil, err
	}
	out := &TLS{
		CAFile:     filepath.Join(folder, "ca.pem"),
		ServerCert: filepath.Join(folder, "server.pem"), ServerKey: filepath.Join(folder, "server.key"),
		ClientCert: filepath.Join(folder, "client.pem"), ClientKey: filepath.Join(folder, "client.key"),
		pool: x509.NewCertPool(), ca: ca,
	}
	out.pool.AddCert(ca.cert)
	if err := writePEM(out.CAFile, "CERTIFICATE", ca.cert.Raw); err != nil {
		return nil, err
	}
	server := &x509.Certificate{
		Subject:     pkix.Name{CommonName: "server"},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		DNSNames:    []string{"localhost"},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback},
	}
	if err := ca.issue(server, out.ServerCert, out.ServerKey); err != nil {
		return nil, err
	}
	return out, ca.issue(clientTemplate("client"), out.ClientCert, out.ClientKey)
}

func clientTemplate(commonName string) *x509.Certificate {
	return &x509.Certificate{
		Subject:     pkix.Name{CommonName: commonName},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
}

// ForUser returns a copy whose client certificate has this common name.
func (t *TLS) ForUser(commonName string) (*TLS, error) {
	pair, err := t.Issue(pkix.Name{CommonName: commonName})
	user := *t
	user.ClientCert, user.ClientKey = pair.Cert, pair.Key
	return &user, err
}

// KeyPair names the files of a certificate and its key.
type KeyPair struct{ Cert, Key string }

// Issue writes a certificate for a client, or for a server with these names and IP addresses.
func (t *TLS) Issue(subject pkix.Name, hosts ...string) (KeyPair, error) {
	template := &x509.Certificate{Subject: subject, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	if len(hosts) > 0 {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	for _, host := range hosts {
		if address := net.ParseIP(host); address != nil {
			template.IPAddresses = append(template.IPAddresses, address)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	base := filepath.Join(filepath.Dir(t.CAFile), "issued-"+rand.Text())
	pair := KeyPair{Cert: base + ".pem", Key: base + ".key"}
	return pair, t.ca.issue(template, pair.Cert, pair.Key)
}

// WriteCRL writes a revocation list in DER that revokes the client certificate.
func (t *TLS) WriteCRL(path string) error {
	pair, err := tls.LoadX509KeyPair(t.ClientCert, t.ClientKey)
	if err != nil {
		return err
	}
	cert := pair.Leaf
	der, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{
		Number: big.NewInt(1), ThisUpdate: cert.NotBefore, NextUpdate: cert.NotAfter,
		RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: cert.SerialNumber, RevocationTime: cert.NotBefore}},
	}, t.ca.cert, t.ca.key)
	if err != nil {
		return err
	}
	return os.WriteFile(path, der, 0o600)
}

// PeerFlags make the members of a cluster prove to each other who they are.
func (t *TLS) PeerFlags() []string {
	return []string{"--peer-cert-file=" + t.ServerCert, "--peer-key-file=" + t.ServerKey,
		"--peer-trusted-ca-file=" + t.CAFile, "--peer-client-cert-auth", "--peer-cert-allowed-cn=server"}
}

// ClientFlags make a subcommand, or etcdctl, trust the authority and present the client certificate.
func (t *TLS) ClientFlags() []string {
	return []string{"--cacert=" + t.CAFile, "--cert=" + t.ClientCert, "--key=" + t.ClientKey}
}

// ClientConfig trusts the authority; `withCert` also presents the client certificate.
func (t *TLS) ClientConfig(withCert bool) (*tls.Config, error) {
	config := &tls.Config{RootCAs: t.pool, MinVersion: tls.VersionTLS12}
	if withCert {
		pair, err := tls.LoadX509KeyPair(t.ClientCert, t.ClientKey)
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

func newAuthority(expiry time.Time) (*authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: "test authority"},
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	if err := stamp(template, expiry); err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, err
	}
	cert, err := x509.ParseCertificate(der)
	return &authority{cert: cert, key: key}, err
}

func (a *authority) issue(template *x509.Certificate, certFile, keyFile string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template.KeyUsage = x509.KeyUsageDigitalSignature
	if err := stamp(template, a.cert.NotAfter); err != nil {
		return err
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, &key.PublicKey, a.key)
	if err != nil {
		return err
	}
	if err := writePEM(certFile, "CERTIFICATE", der); err != nil {
		return err
	}
	keyDER, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return err
	}
	return writePEM(keyFile, "EC PRIVATE KEY", keyDER)
}

func stamp(template *x509.Certificate, expiry time.Time) error {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 100))
	if err != nil {
		return err
	}
	template.SerialNumber = serial
	template.NotBefore = time.Now().Add(-time.Hour)
	template.NotAfter = expiry
	return nil
}

func writePEM(path, kind string, der []byte) error {
	block := pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
	if err := os.WriteFile(path, block, 0o600); err != nil {
		return fmt.Errorf("harness: %w", err)
	}
	return nil
}
