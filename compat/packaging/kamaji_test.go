package packaging

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"keelson/compat/harness"
)

// Kamaji names a tenant's user and database after the UID of its TenantControlPlane.
const (
	tenant         = "3f2b8c1e-7a40-4d5e-9b16-0c2d4e6f8a1b"
	tenantPassword = "9d7c5b3a-1e2f-4a6b-8c0d-2e4f6a8b0c1d"
)

// testKamaji runs the image in place of kine's, with the commands, paths and privileges of Kamaji 26.8.
func testKamaji(t *testing.T, built image) {
	files := harness.MustValue(harness.NewTLS(t.TempDir()))(t)
	t.Run("postgres", func(t *testing.T) {
		database := harness.StartPostgres(t)
		harness.Must(t, database.UseTLS(files))
		for _, statement := range []string{`CREATE ROLE "%[1]s" LOGIN PASSWORD '` + tenantPassword + `'`,
			`CREATE DATABASE "%[1]s" OWNER "%[1]s"`} {
			harness.MustValue(database.Exec("postgres", fmt.Sprintf(statement, tenant)))(t)
		}
		endpoint := fmt.Sprintf("postgres://%[1]s:%s@127.0.0.1:%d/%[1]s", tenant, tenantPassword, database.Port)
		shareDatabase(t, built, endpoint, files)
	})
	t.Run("mysql", func(t *testing.T) {
		database := harness.StartMySQL(t)
		harness.Must(t, database.UseTLS(files))
		harness.MustValue(database.Exec("mysql", fmt.Sprintf("CREATE DATABASE `%[1]s`; "+
			"CREATE USER `%[1]s` IDENTIFIED BY '%s' REQUIRE X509; "+
			"GRANT ALTER, CREATE, DELETE, INDEX, INSERT, SELECT, UPDATE ON `%[1]s`.* TO `%[1]s`", tenant, tenantPassword)))(t)
		endpoint := fmt.Sprintf("mysql://%[1]s:%s@tcp(127.0.0.1:%d)/%[1]s", tenant, tenantPassword, database.Port)
		shareDatabase(t, built, endpoint, files)
	})
}

// shareDatabase runs two replicas of a control plane, whose sidecars have the same command line. The second has a
// podSecurityContext with runAsUser.
func shareDatabase(t *testing.T, built image, endpoint string, files *harness.TLS) {
	first, second := newPod(t, built, 0, files), newPod(t, built, 65532, files)
	writer, reader := first.start(endpoint), second.start(endpoint)
	const key = "/registry/namespaces/default"
	created := harness.MustValue(writer.Txn(t.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", 0)).
		Then(clientv3.OpPut(key, "created")).Commit())(t).Header.Revision

	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	if seen := <-reader.Watch(ctx, key, clientv3.WithRev(created)); len(seen.Events) != 1 {
		t.Fatalf("the other replica's watch has %v, %v", seen.Events, seen.Err())
	}

	first.sidecar.Kill() // its socket stays in the volume
	updated := harness.MustValue(reader.Put(t.Context(), key, "updated"))(t).Header.Revision
	harness.MustValue(reader.Compact(t.Context(), updated, clientv3.WithCompactPhysical()))(t)
	answer := harness.MustValue(first.start(endpoint).Get(t.Context(), key))(t)
	if len(answer.Kvs) != 1 || string(answer.Kvs[0].Value) != "updated" {
		t.Errorf("the restarted sidecar has %v", answer.Kvs)
	}
	for _, p := range []*pod{first, second} {
		harness.Must(t, p.sidecar.Stop(harness.Timeout))
	}
}

// pod is a copy of the image with the volumes that Kamaji mounts.
type pod struct {
	t       *testing.T
	root    string
	enter   []string // the words before a container's command
	sidecar *harness.Daemon
}

// newPod runs the init container, which copies the certificates from their Secret, because PostgreSQL's clients
// refuse a key that everybody can read.
func newPod(t *testing.T, built image, user int, files *harness.TLS) *pod {
	p := &pod{t: t, root: filepath.Join(t.TempDir(), "root")}
	harness.Execute(t, "cp", "--archive", built.root, p.root)
	harness.Execute(t, "install", "--directory", "--mode=0777", p.root+"/certs", p.root+"/uds", p.root+"/kine/..data")
	for name, from := range map[string]string{"ca.crt": files.CAFile, "server.crt": files.ClientCert, "server.key": files.ClientKey} {
		harness.Execute(t, "install", "--mode=0644", from, p.root+"/kine/..data/"+name)
		harness.Must(t, os.Symlink("..data/"+name, p.root+"/kine/"+name)) // as the kubelet lays out a Secret
	}
	p.enter = slices.Concat([]string{"env", "-i", "GODEBUG=x509ignoreCN=0"}, built.Env,
		[]string{harness.MustValue(exec.LookPath("unshare"))(t), "--root=" + p.root, "--wd=" + built.Cwd,
			fmt.Sprint("--setuid=", user), fmt.Sprint("--setgid=", user)})
	harness.Execute(t, slices.Concat(p.enter, []string{"sh", "-c", "cp /kine/*.* /certs && chmod -R 600 /certs/*.*"})...)
	return p
}

// start runs the sidecar, and connects to its socket as kube-apiserver does.
func (p *pod) start(endpoint string) *clientv3.Client {
	t, log := p.t, p.root+".log"
	sidecar := harness.MustValue(harness.StartDaemon(slices.Concat(p.enter, []string{"/bin/kine", "--ca-file=/certs/ca.crt",
		"--cert-file=/certs/server.crt", "--endpoint=" + endpoint, "--key-file=/certs/server.key",
		"--listen-address=unix:///uds/kine"}), log))(t)
	p.sidecar = sidecar
	client := harness.MustValue(clientv3.New(clientv3.Config{Endpoints: []string{"unix://" + p.root + "/uds/kine"},
		Logger: zap.NewNop()}))(t)
	t.Cleanup(func() {
		_ = client.Close()
		sidecar.Kill()
		if t.Failed() {
			t.Logf("end of the sidecar's log:\n%s", harness.Execute(t, "tail", "--bytes=3000", log))
		}
	})
	harness.Eventually(t, func() error {
		if err := sidecar.Err(); err != nil {
			return harness.Permanent(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err := client.Get(ctx, "/registry/health")
		return err
	})
	return client
}
