package packaging

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// image is an unpacked container image.
type image struct {
	root, name, architecture string
	Args, Env                []string
	Cwd                      string
}

// unpack makes the image of a package.
func unpack(t *testing.T, file string) image {
	t.Helper()
	archive := filepath.Join(t.TempDir(), "image.tar")
	harness.Execute(t, filepath.Join(harness.Root(), "deploy", "image", "build"), file, archive)
	return unpackArchive(t, archive)
}

func unpackArchive(t *testing.T, archive string) image {
	t.Helper()
	work := t.TempDir()
	layout, bundle := filepath.Join(work, "layout"), filepath.Join(work, "bundle")
	harness.Must(t, os.Mkdir(layout, 0o755))
	harness.Execute(t, "tar", "--extract", "--file="+archive, "--directory="+layout)
	text, err := os.ReadFile(filepath.Join(layout, "index.json"))
	harness.Must(t, err)
	var index struct {
		Manifests []struct{ Annotations map[string]string }
	}
	harness.Must(t, json.Unmarshal(text, &index))
	if len(index.Manifests) != 1 {
		t.Fatalf("its index is %s", text)
	}
	name := index.Manifests[0].Annotations["org.opencontainers.image.ref.name"]
	harness.Execute(t, "umoci", "unpack", "--image="+layout+":"+name, bundle)
	text, err = os.ReadFile(filepath.Join(bundle, "config.json"))
	harness.Must(t, err)
	var config struct {
		Process     image
		Annotations map[string]string
	}
	harness.Must(t, json.Unmarshal(text, &config))
	config.Process.root, config.Process.name = filepath.Join(bundle, "rootfs"), name
	config.Process.architecture = config.Annotations["org.opencontainers.image.architecture"]
	return config.Process
}

// enter returns the words before a command that runs in the image with its variables, PATH included.
func (i image) enter(t *testing.T, options ...string) []string {
	t.Helper()
	chroot, err := exec.LookPath("chroot")
	harness.Must(t, err)
	return slices.Concat([]string{"env", "-i"}, i.Env, []string{chroot}, options, []string{i.root})
}

// run does what `docker run IMAGE ARGUMENT...` does, and returns the output.
func (i image) run(t *testing.T, arguments ...string) string {
	t.Helper()
	return harness.Execute(t, slices.Concat(i.enter(t), i.Args, arguments)...)
}

func checkCommandLines(t *testing.T, built image) {
	for line, first := range map[string]string{
		"--version":                     "Keelson Version: ",
		"keelson --version":             "Keelson Version: ",
		"etcd --version":                "etcd Version: 3.7.",
		"/usr/local/bin/etcd --version": "etcd Version: 3.7.",
		"etcdctl version":               "etcdctl version: 3.7.",
		"etcdutl version":               "etcdutl version: 3.7.",
	} {
		if output := built.run(t, strings.Fields(line)...); !strings.HasPrefix(output, first) {
			t.Errorf("%q prints %q", line, output)
		}
	}
	if output := built.run(t, "restore", "--help"); !strings.Contains(output, "keelson restore") {
		t.Errorf("a subcommand prints %q", output)
	}
}

func backUpAndRestore(t *testing.T, built image) {
	folder := built.volume(t)
	snapshot := filepath.Join(folder, "snapshot.db")
	server := harness.Start(t, harness.Options{Kind: harness.Native, Dir: folder, Binary: "etcd",
		Before: append(built.enter(t), built.Args...)})
	built.run(t, "etcdctl", "--endpoints="+server.ClientURL, "put", "key", "saved")
	built.run(t, "etcdctl", "--endpoints="+server.ClientURL, "snapshot", "save", snapshot)
	built.run(t, "etcdctl", "--endpoints="+server.ClientURL, "put", "key", "later")
	harness.Must(t, errors.Join(server.Stop(), os.RemoveAll(server.DataDir)))
	built.run(t, "etcdutl", "snapshot", "restore", snapshot, "--data-dir="+server.DataDir)
	harness.Must(t, server.Start())
	if value := built.run(t, "etcdctl", "--endpoints="+server.ClientURL, "get", "key", "--print-value-only"); value != "saved\n" {
		t.Errorf("the restored server has %q", value)
	}
}

func TestImage(t *testing.T) {
	file := build(t, 1)
	built := unpack(t, file)
	if len(built.Args) != 1 {
		t.Fatalf("it runs %q", built.Args)
	}
	bundle, err := os.ReadFile(filepath.Join(built.root, "etc/ssl/certs/ca-certificates.crt"))
	if err != nil || !x509.NewCertPool().AppendCertsFromPEM(bundle) {
		t.Errorf("it has no CA certificates for S3: %v", err)
	}
	programs := strings.Fields(harness.Execute(t, "find", built.root, "-regex", ".*/s?bin/[^/]*", "-printf", "%f\n"))
	if slices.Sort(programs); !slices.Equal(programs, []string{"chmod", "cp", "etcd", "etcdctl", "etcdutl", "keelson", "kine", "sh"}) {
		t.Errorf("it has the programs %q", programs)
	}
	t.Run("review", func(t *testing.T) { review(t, built) })
	t.Run("command lines", func(t *testing.T) { checkCommandLines(t, built) })
	t.Run("version", func(t *testing.T) { checkVersion(t, file, built) })
	t.Run("backup job", func(t *testing.T) { backUpAndRestore(t, built) })
	t.Run("Kamaji", func(t *testing.T) { testKamaji(t, built) })
	t.Run("static pod", func(t *testing.T) { exchange(t, built) })
	t.Run("unprivileged", func(t *testing.T) { runUnprivileged(t, built) })
}

// volume returns a directory that has the same path inside and outside the image.
func (i image) volume(t *testing.T) string {
	t.Helper()
	folder := filepath.Join(t.TempDir(), "volume")
	harness.Must(t, os.MkdirAll(filepath.Join(i.root, folder), 0o755))
	harness.Must(t, os.Symlink(filepath.Join(i.root, folder), folder))
	return folder
}

// runUnprivileged runs the entry point as the Helm chart's user, who has no entry in /etc/passwd, on each backend
// of the chart.
func runUnprivileged(t *testing.T, built image) {
	database, err := harness.StartPostgres(t).CreateDatabase()
	harness.Must(t, err)
	for _, kind := range []harness.Kind{harness.Native, harness.Postgres} {
		folder := built.volume(t)
		harness.Must(t, os.Chown(folder, 65532, 65532))
		server := harness.Start(t, harness.Options{Kind: kind, Dir: folder, Database: database, Binary: built.Args[0],
			Before: built.enter(t, "--userspec=65532:65532")})
		client, err := server.Client()
		harness.Must(t, err)
		_, err = client.Put(t.Context(), "written", "without privileges")
		harness.Must(t, errors.Join(err, client.Close(), server.Stop()))
	}
}

// exchange changes only the image of a static pod: the command `etcd` takes over etcd's flags and data directory.
func exchange(t *testing.T, built image) {
	folder := built.volume(t)
	metrics, err := harness.FreePort()
	harness.Must(t, err)
	page := fmt.Sprintf("http://127.0.0.1:%d", metrics)
	server := harness.Start(t, harness.Options{Kind: harness.Etcd, Dir: folder, Flags: []string{ // kubeadm's, beside the usual
		"--listen-metrics-urls=" + page, "--snapshot-count=10000", "--watch-progress-notify-interval=5s",
		"--feature-gates=InitialCorruptCheck=true"}})
	client, err := server.Client()
	harness.Must(t, err)
	defer client.Close()
	_, err = client.Put(t.Context(), "kept", "over the exchange")
	harness.Must(t, err)
	server.Kill()

	server.Kind, server.Binary, server.Before = harness.Native, "etcd", built.enter(t)
	harness.Must(t, server.Start())
	answer, err := client.Get(t.Context(), "kept")
	harness.Must(t, err)
	if len(answer.Kvs) != 1 || string(answer.Kvs[0].Value) != "over the exchange" {
		t.Errorf("the image's server has %v", answer.Kvs)
	}
	for _, probe := range []string{"/livez", "/readyz"} {
		answer, err := http.Get(page + probe)
		harness.Must(t, err)
		_ = answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			t.Errorf("%s is answered with %s", probe, answer.Status)
		}
	}
	harness.Must(t, server.Stop())
}
