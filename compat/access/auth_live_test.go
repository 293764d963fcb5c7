package access

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
)

// liveMigration is a running `keelson migrate --live`.
type liveMigration struct {
	*harness.Daemon
	t   *testing.T
	log string
}

func startLive(t *testing.T, from, to *harness.Server, flags ...string) liveMigration {
	log := filepath.Join(t.TempDir(), "log")
	arguments := command(t, "migrate", "--live", "--from=etcd:"+from.ClientURL, "--to=etcd:"+to.ClientURL).Args
	daemon, err := harness.StartDaemon(append(arguments, flags...), log)
	harness.Must(t, err)
	t.Cleanup(daemon.Kill)
	return liveMigration{daemon, t, log}
}

func (m liveMigration) await(want string) {
	m.t.Helper()
	harness.Eventually(m.t, func() error {
		text, err := os.ReadFile(m.log)
		expectNoPassword(m.t, string(text))
		if !strings.Contains(string(text), want) {
			return errors.Join(errors.New("no "+want+" in: "+string(text)), err)
		}
		return nil
	})
}

func (m liveMigration) cutOver() {
	m.t.Helper()
	m.await("; following.")
	harness.Must(m.t, syscall.Kill(m.Pid(), syscall.SIGUSR1))
	m.await(": equal; ")
}

// hmacFlag makes a server issue JWTs, which every change of users or roles outdates.
func hmacFlag(t *testing.T) string {
	key := harness.TempFile(t, "key", strings.Repeat("k", 32))
	return "--auth-token=jwt,sign-method=HS256,priv-key=" + key
}

func TestLiveMigrationCarriesAuthChanges(t *testing.T) {
	t.Parallel()
	for from, to := range map[harness.Kind]harness.Kind{harness.Etcd: harness.Postgres, harness.Postgres: harness.SQLite,
		harness.SQLite: harness.Native, harness.Native: harness.Etcd} {
		t.Run(string(from+" to "+to), func(t *testing.T) {
			t.Parallel()
			source := harness.PrepareForTest(t, harness.Options{Kind: from})
			old := restart(t, source, hmacFlag(t))
			harness.Must(t, source.AwaitSettled())
			old.addRoot()
			root := old.enable()
			for _, name := range users {
				old.addTenant(root, name)
			}
			destination := migrateTo(t, "etcd:"+source.ClientURL, to, "authentication stays enabled", asRoot)
			c := restart(t, destination, hmacFlag(t))

			migration := startLive(t, source, destination, asRoot)
			migration.await("; following.")
			old.addTenant(root, "dee")
			harness.Must(t, old.put(old.login("dee"), "dee"))
			harness.Eventually(t, func() error { return errorOf(c.Range(c.login("dee"), &pb.RangeRequest{Key: []byte("dee")})) })
			migration.Kill()

			old.grant(root, "ann", authpb.Permission_READ)
			harness.Must(t, errorOf(old.UserDelete(root, &pb.AuthUserDeleteRequest{Name: "bob"})))
			harness.Must(t, errorOf(old.RoleDelete(root, &pb.AuthRoleDeleteRequest{Role: "bob"})))
			harness.Must(t, errorOf(old.UserRevokeRole(root, &pb.AuthUserRevokeRoleRequest{Name: "cy", Role: "cy"})))
			harness.Must(t, errorOf(old.UserAdd(root, &pb.AuthUserAddRequest{Name: "cn", Options: &authpb.UserAddOptions{NoPassword: true}})))
			migration = startLive(t, source, destination, asRoot)
			migration.await("; following.")
			harness.Must(t, errorOf(old.UserChangePassword(root, &pb.AuthUserChangePasswordRequest{Name: "ann", Password: "new"})))
			harness.Must(t, old.put(old.login("root"), "last"))
			migration.cutOver()

			requireText(t, c.contents(c.login("root")), old.contents(old.login("root")))
			c.expectConfined("ann", "new")
			c.expectConfined("dee", password)
			requireText(t, errorOf(c.Authenticate(c.anonymous, &pb.AuthenticateRequest{Name: "cn"})), "no password user")
		})
	}
}

func TestLiveMigrationFollowsEnablingAndANewRootPassword(t *testing.T) {
	t.Parallel()
	source, destination := harness.Start(t, etcdOptions), harness.PrepareForTest(t, harness.Options{Kind: harness.Memory})
	old, c := dialStubs(t, source), restart(t, destination)
	migration := startLive(t, source, destination, asRoot)
	migration.await("; following.")
	old.addRoot()
	root := old.enable()
	harness.Must(t, old.put(root, "k"))
	migration.await("enabled authentication at the destination")
	c.expectRejected()

	const changed = password + "2"
	harness.Must(t, errorOf(old.UserChangePassword(root, &pb.AuthUserChangePasswordRequest{Name: "root", Password: changed})))
	migration.await("Check --user")
	<-migration.Exited()
	requireText(t, migration.Ending(), "exit status 1")
	startLive(t, source, destination, "--user=root:"+changed, "--to-password="+password).cutOver()
	harness.Must(t, c.hasKeys(c.loginWith("root", changed), "k"))
	c.expectRejected()
}

func TestLiveMigrationWithACertificateToAnOpenServer(t *testing.T) {
	t.Parallel()
	certificates := harness.MutualTLS(t)
	options := etcdOptions
	options.TLS = certificates
	source, destination := harness.Start(t, options), harness.Start(t, harness.Options{Kind: harness.Memory, Flags: []string{fastHashes}})
	c := dialStubs(t, source)
	c.addRoot()
	const commonName = "client"
	harness.Must(t, errorOf(c.UserAdd(c.anonymous, &pb.AuthUserAddRequest{Name: commonName, Password: password})))
	harness.Must(t, errorOf(c.UserGrantRole(c.anonymous, &pb.AuthUserGrantRoleRequest{User: commonName, Role: "root"})))
	harness.Must(t, c.put(c.enable(), "k"))

	flags := []string{"--cacert=" + certificates.CAFile, "--cert=" + certificates.ClientCert, "--key=" + certificates.ClientKey}
	startLive(t, source, destination, flags...).await("no credentials for the destination") // which has no TLS
	startLive(t, source, destination, append(flags, "--disable-auth", "--to-cacert=", "--to-cert=", "--to-key=")...).cutOver()
	moved := dialStubs(t, destination)
	harness.Must(t, moved.hasKeys(moved.anonymous, "k"))
	requireText(t, moved.contents(moved.enable()), c.contents(c.anonymous))
}
