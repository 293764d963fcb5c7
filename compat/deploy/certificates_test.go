package deploy

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"testing"
	"time"

	"keelson/compat/harness"
)

// certificateSpec holds the fields of cert-manager's Certificate that end up in the certificate.
type certificateSpec struct {
	SecretName, CommonName string
	DNSNames, Usages       []string
}

var memberCertificate = certificateSpec{CommonName: "keelson-member", DNSNames: []string{"localhost"},
	Usages: []string{"server auth", "client auth"}}
var clientCertificate = certificateSpec{CommonName: "client", Usages: []string{"client auth"}}

// issuer is a CA in place of cert-manager's.
type issuer struct {
	t    *testing.T
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newIssuer(t *testing.T) *issuer {
	t.Helper()
	ca := &issuer{t: t}
	ca.cert, ca.key = ca.sign(&x509.Certificate{Subject: pkix.Name{CommonName: "test CA"}, IsCA: true,
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign})
	return ca
}

// sign self-signs until the issuer has a certificate.
func (ca *issuer) sign(template *x509.Certificate) (*x509.Certificate, *ecdsa.PrivateKey) {
	ca.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	harness.Must(ca.t, err)
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(24*time.Hour)
	parent, signer := ca.cert, ca.key
	if parent == nil {
		parent, signer = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
	harness.Must(ca.t, err)
	cert, err := x509.ParseCertificate(der)
	harness.Must(ca.t, err)
	return cert, key
}

// issue returns the data of a TLS Secret. A certificate with names also gets the address that they are mapped to.
func (ca *issuer) issue(spec certificateSpec) map[string][]byte {
	ca.t.Helper()
	template := &x509.Certificate{Subject: pkix.Name{CommonName: spec.CommonName}, DNSNames: spec.DNSNames}
	if len(spec.DNSNames) > 0 {
		template.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1)}
	}
	for _, usage := range spec.Usages {
		switch usage {
		case "digital signature":
			template.KeyUsage |= x509.KeyUsageDigitalSignature
		case "server auth":
			template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
		case "client auth":
			template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageClientAuth)
		}
	}
	cert, key := ca.sign(template)
	keyDER, err := x509.MarshalECPrivateKey(key)
	harness.Must(ca.t, err)
	return map[string][]byte{
		"ca.crt":  pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.cert.Raw}),
		"tls.crt": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw}),
		"tls.key": pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: keyDER}),
	}
}

// clientTLS presents the certificate of a TLS Secret, and expects the server to have this name unless it is empty.
func clientTLS(t *testing.T, secret map[string][]byte, serverName string) *tls.Config {
	t.Helper()
	pair, err := tls.X509KeyPair(secret["tls.crt"], secret["tls.key"])
	harness.Must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(secret["ca.crt"])
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, ServerName: serverName}
}
