package auth

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
)

// A client certificate lets a live migration read a source that has auth enabled.
func TestLiveMigrationToAnOpenServerNeedsTheFlag(t *testing.T) {
	t.Parallel()
	certificates, err := harness.NewTLS(t.TempDir())
	must(t, err)
	certificates.ClientAuth = true
	options := etcdOptions
	options.TLS = certificates
	source, destination := harness.Start(t, options), harness.Start(t, harness.Options{Kind: harness.Memory})
	c := dial(t, source)
	c.addRoot()
	const commonName = "client"
	must(t, errorOf(c.UserAdd(c.anonymous, &pb.AuthUserAddRequest{Name: commonName, Password: password})))
	must(t, errorOf(c.UserGrantRole(c.anonymous, &pb.AuthUserGrantRoleRequest{User: commonName, Role: "root"})))
	must(t, c.put(c.enable(), "k"))

	start := func(flags ...string) (*harness.Daemon, func(string)) {
		log := filepath.Join(t.TempDir(), "log")
		daemon, err := harness.StartDaemon(append([]string{destination.Binary, "migrate", "--live",
			"--from=etcd:" + source.ClientURL, "--to=etcd:" + destination.ClientURL, "--cacert=" + certificates.CAFile,
			"--cert=" + certificates.ClientCert, "--key=" + certificates.ClientKey, "--to-cacert=", "--to-cert=", "--to-key="}, flags...), log)
		must(t, err)
		t.Cleanup(daemon.Kill)
		return daemon, func(want string) {
			eventually(t, func() error {
				if text, err := os.ReadFile(log); err != nil || !strings.Contains(string(text), want) {
					return errors.Join(errors.New("no "+want+" in: "+string(text)), err)
				}
				return nil
			})
		}
	}
	_, await := start()
	await("pass --disable-auth")
	c = dial(t, destination)
	must(t, c.hasKeys(c.anonymous, ""))

	daemon, await := start("--disable-auth")
	await("; following.")
	must(t, syscall.Kill(daemon.Pid(), syscall.SIGUSR1))
	await(": equal; ")
	must(t, c.hasKeys(c.anonymous, "k"))
}
