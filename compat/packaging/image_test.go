package packaging

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"keelson/compat/harness"
)

// unpack makes the image of a package, and gives its files and the command that it runs.
func unpack(t *testing.T, file string) (root string, run []string) {
	t.Helper()
	work := t.TempDir()
	archive, layout, bundle := filepath.Join(work, "image.tar"), filepath.Join(work, "layout"), filepath.Join(work, "bundle")
	execute(t, filepath.Join(harness.Root(), "deploy", "image", "build"), file, archive)
	must(t, os.Mkdir(layout, 0o755))
	execute(t, "tar", "--extract", "--file="+archive, "--directory="+layout)
	text, err := os.ReadFile(filepath.Join(layout, "index.json"))
	must(t, err)
	var index struct {
		Manifests []struct{ Annotations map[string]string }
	}
	must(t, json.Unmarshal(text, &index))
	if len(index.Manifests) != 1 {
		t.Fatalf("its index is %s", text)
	}
	name := index.Manifests[0].Annotations["org.opencontainers.image.ref.name"]
	execute(t, "umoci", "unpack", "--image="+layout+":"+name, bundle)
	text, err = os.ReadFile(filepath.Join(bundle, "config.json"))
	must(t, err)
	var config struct{ Process struct{ Args []string } }
	must(t, json.Unmarshal(text, &config))
	return filepath.Join(bundle, "rootfs"), config.Process.Args
}

// exchange does so with the image of a static pod: what is in it takes etcd's flags, and its data directory over.
func exchange(t *testing.T, file string) {
	t.Helper()
	root, run := unpack(t, file)
	if len(run) != 1 {
		t.Fatalf("it runs %q", run)
	}
	// The folder of both has one name inside and outside, as a volume would give it.
	folder := filepath.Join(t.TempDir(), "volume")
	must(t, os.MkdirAll(filepath.Join(root, folder), 0o700))
	must(t, os.Symlink(filepath.Join(root, folder), folder))
	metrics, err := harness.FreePort()
	must(t, err)
	page := fmt.Sprintf("http://127.0.0.1:%d", metrics)
	server := harness.Start(t, harness.Options{Kind: harness.Etcd, Dir: folder, Flags: []string{ // kubeadm's, beside the usual
		"--listen-metrics-urls=" + page, "--snapshot-count=10000", "--watch-progress-notify-interval=5s",
		"--feature-gates=InitialCorruptCheck=true"}})
	client, err := server.Client()
	must(t, err)
	defer client.Close()
	_, err = client.Put(t.Context(), "kept", "over the exchange")
	must(t, err)
	server.Kill()

	server.Kind, server.Binary, server.Before = harness.Native, run[0], []string{"chroot", root}
	must(t, server.Start())
	answer, err := client.Get(t.Context(), "kept")
	must(t, err)
	if len(answer.Kvs) != 1 || string(answer.Kvs[0].Value) != "over the exchange" {
		t.Errorf("the image's server has %v", answer.Kvs)
	}
	for _, probe := range []string{"/livez", "/readyz"} {
		answer, err := http.Get(page + probe)
		must(t, err)
		_ = answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			t.Errorf("%s is answered with %s", probe, answer.Status)
		}
	}
	must(t, server.Stop())
}
