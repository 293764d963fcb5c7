package archive

import (
	"crypto/tls"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

// hasPostQuantum reports whether the archive in this folder has OpenSSL 3.5 or later.
func hasPostQuantum(t *testing.T, folder string) bool {
	for _, component := range readBOM(t, folder).Components {
		if component.Name == "libssl-dev" {
			return exec.Command("dpkg", "--compare-versions", component.Version, "ge", "3.5").Run() == nil
		}
	}
	t.Fatal("the SBOM has no OpenSSL")
	return false
}

// TestKeyExchange has Go's defaults at the other end, as kube-apiserver and etcd do.
func TestKeyExchange(t *testing.T) {
	t.Parallel()
	folder := Unpack(t, runtime.GOARCH)
	program, postQuantum := filepath.Join(folder, "keelson"), hasPostQuantum(t, folder)
	files := harness.MustValue(harness.NewTLS(t.TempDir()))(t)
	certificates := []tls.Certificate{harness.MustValue(tls.LoadX509KeyPair(files.ServerCert, files.ServerKey))(t)}
	check := func(what string, connection *tls.Conn) {
		defer connection.Close()
		harness.Must(t, connection.SetDeadline(time.Now().Add(harness.Timeout)))
		harness.Must(t, connection.Handshake())
		if chosen := connection.ConnectionState().CurveID; (chosen == tls.X25519MLKEM768) != postQuantum {
			t.Errorf("%s uses %v", what, chosen)
		}
	}

	server := harness.Start(t, harness.Options{Kind: harness.Native, Binary: program, TLS: files})
	incoming := harness.MustValue(net.Dial("tcp", server.Address()))(t)
	check("a client", tls.Client(incoming, &tls.Config{InsecureSkipVerify: true, Certificates: certificates}))

	for what, arguments := range map[string]string{
		"outgoing gRPC": "encryption status --endpoints=https://ADDRESS",
		"S3":            "backup list --backup-url=s3://backups/?endpoint=https://ADDRESS",
	} {
		listener := harness.MustValue(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))(t)
		defer listener.Close()
		harness.Must(t, listener.SetDeadline(time.Now().Add(harness.Timeout)))
		command := exec.CommandContext(t.Context(), program, strings.Fields(strings.Replace(arguments, "ADDRESS", listener.Addr().String(), 1))...)
		command.Env = append(append(os.Environ(), (&harness.S3{}).Env()...), "SSL_CERT_FILE="+files.CAFile, "AWS_CA_BUNDLE="+files.CAFile)
		harness.Must(t, command.Start())
		t.Cleanup(func() { _ = command.Wait() }) // the context has killed it
		outgoing := harness.MustValue(listener.Accept())(t)
		check(what, tls.Server(outgoing, &tls.Config{Certificates: certificates, NextProtos: []string{"h2", "http/1.1"}}))
	}
}
