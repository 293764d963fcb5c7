package encryption

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"keelson/compat/encryption/kmsplugin"
	"keelson/compat/harness"
)

const pluginWaits = "waiting for KMS plugin before starting"

// kmsRun is a server whose secrets a plugin protects.
type kmsRun struct {
	*run
	plugin *kmsplugin.Plugin
	edits  int
}

func newPlugin(t *testing.T, socket string) *kmsplugin.Plugin {
	t.Helper()
	plugin, err := kmsplugin.New(socket, "key-1")
	harness.Must(t, err)
	t.Cleanup(plugin.Down)
	return plugin
}

// newKMSRun has a server that does not use the plugin yet, which is not up either.
func newKMSRun(t *testing.T, kind harness.Kind) *kmsRun {
	t.Helper()
	r := &kmsRun{run: newRun(t, kind), plugin: newPlugin(t, filepath.Join(t.TempDir(), "kms.sock"))}
	r.configureKMS()
	return r
}

// configureKMS writes the configuration, each time another text, so that a running server reads it again. The plugin
// writes, or only reads what it has protected before if there are other keys.
func (r *kmsRun) configureKMS(before ...Key) {
	r.t.Helper()
	r.edits++
	text := Configuration(before...) + fmt.Sprintf(
		"  - kms: {apiVersion: v2, name: vault, endpoint: '%s'} # %d\n", r.plugin.Endpoint(), r.edits)
	harness.Must(r.t, os.WriteFile(r.config, []byte(text), 0o600))
}

func (r *kmsRun) up() {
	r.t.Helper()
	harness.Must(r.t, r.plugin.Up())
}

func (r *kmsRun) protect() {
	r.t.Helper()
	r.up()
	r.restart("--encryption-config=" + r.config)
	r.awaitSettled()
}

// refused expects that the server does not start, and says `why`.
func (r *kmsRun) refused(why ...string) {
	r.t.Helper()
	r.server.Flags = []string{"--encryption-config=" + r.config}
	err := r.server.Restart()
	if err == nil {
		r.t.Fatalf("the server has started, want %q", why)
	}
	for _, text := range append(why, "KMS plugin vault", "ended before it was ready") {
		if !strings.Contains(err.Error(), text) {
			r.t.Fatalf("want %q: %v", text, err)
		}
	}
}

// The plugin is asked for the seed alone, whatever is written; and a changed key wraps that anew while clients write.
func TestKMSNoSecretIsFound(t *testing.T) {
	t.Parallel()
	r := newKMSRun(t, harness.Native)
	r.put("before", 250)
	r.protect()
	r.put("after", 250)
	r.expectFound(canary, false)
	r.restart("--encryption-config=" + r.config)
	r.expectValues(r.client)
	if calls := r.plugin.Calls("Encrypt"); calls != 1 {
		t.Fatalf("the plugin has encrypted %d times", calls)
	}

	writing, failed := make(chan struct{}), make(chan error)
	go func() {
		for i := 0; ; i++ {
			select {
			case <-writing:
				failed <- nil
				return
			default:
			}
			if _, err := r.client.Put(context.Background(), "/registry/secrets/default/moving", canary+fmt.Sprint(i)); err != nil {
				failed <- err
				return
			}
		}
	}()
	harness.Must(t, r.plugin.Rotate("key-2"))
	if !harness.Proving() { // without a reload, the plugin is asked once a minute
		r.configureKMS()
	}
	seeds := filepath.Join(r.server.DataDir, "member", "seeds.json")
	harness.Await(t, "the seed is wrapped by the new key", func() bool {
		text, err := os.ReadFile(seeds)
		return err == nil && strings.Contains(string(text), "kms/vault/key-2") && !strings.Contains(string(text), "key-1")
	})
	close(writing)
	if err := <-failed; err != nil {
		t.Fatalf("a write while the key changed: %v", err)
	}
	if _, err := r.client.Delete(context.Background(), "/registry/secrets/default/moving"); err != nil {
		t.Fatal(err)
	}
	r.plugin.Lose("key-1")
	r.restart("--encryption-config=" + r.config)
	r.expectValues(r.client)
	r.expectFound(canary, false)
	r.expectEtcd(false)
	to := "--to=" + placeOf(harness.Options{Kind: harness.SQLite, Dir: t.TempDir()})
	from := "--from=" + placeOf(r.server.Options)
	if code, out := keelson(t, "migrate", from, to, "--encryption-config="+r.config); code != 0 {
		t.Fatal(out)
	}
}

// Without its plugin a server reads for ever, and writes for three minutes.
func TestKMSPluginIsAway(t *testing.T) {
	t.Parallel()
	r := newKMSRun(t, harness.Native)
	r.protect()
	r.put("there", 5)
	r.plugin.Down()
	r.put("away", 5)
	r.expectValues(r.client)
	if harness.Proving() {
		put := func(key string) error {
			_, err := r.client.Put(context.Background(), key, canary)
			return err
		}
		var err error
		harness.Must(t, harness.Poll(4*time.Minute+harness.Timeout, func() error {
			err = put("/registry/secrets/default/there-0")
			return harness.Expect(err != nil, "writes are still accepted")
		}))
		if status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "KMS plugin vault") {
			t.Fatalf("refused with %v", err)
		}
		r.values["/registry/secrets/default/there-0"] = canary
		r.expectValues(r.client)
		if err := put("/registry/configmaps/default/a"); err != nil {
			t.Fatalf("what no plugin protects: %v", err)
		}
	}
	r.up()
	harness.Await(t, "writes go on", func() bool {
		_, err := r.client.Put(context.Background(), "/registry/secrets/default/there-1", canary)
		return err == nil
	})
	r.values["/registry/secrets/default/there-1"] = canary
	r.expectValues(r.client)
}

// A plugin often comes up after the server, which it may itself need.
func TestKMSPluginIsWaitedFor(t *testing.T) {
	t.Parallel()
	r := newKMSRun(t, harness.SQLite)
	r.plugin = newPlugin(t, fmt.Sprintf("@keelson-kms-%d", r.server.Pid()))
	r.configureKMS()
	harness.Must(t, r.server.Stop())
	r.server.Flags = []string{"--encryption-config=" + r.config}
	start := func() <-chan error {
		ready := make(chan error, 1)
		before := strings.Count(r.server.Log(), pluginWaits)
		go func() { ready <- r.server.Start() }()
		harness.Await(t, "the server says that it waits", func() bool {
			return strings.Count(r.server.Log(), pluginWaits) > before
		})
		return ready
	}
	r.up()
	r.plugin.Behave(kmsplugin.Behaviour{Delay: time.Minute})
	ready := start()
	r.plugin.Down()
	r.plugin.Behave(kmsplugin.Behaviour{})
	r.server.Signal(syscall.SIGTERM)
	if err := <-ready; err == nil || !strings.Contains(err.Error(), "signal: terminated") {
		t.Fatalf("SIGTERM while it waits: %v", err)
	}
	ready = start()
	r.up()
	harness.Must(t, <-ready)
	for _, unhealthy := range []kmsplugin.Behaviour{{Healthz: "sealed"}, {Error: codes.PermissionDenied}} {
		harness.Must(t, r.server.Stop())
		r.plugin.Behave(unhealthy)
		ready = start()
		r.plugin.Behave(kmsplugin.Behaviour{})
		harness.Must(t, <-ready)
	}
	r.put("after", 5)
	r.expectFound(canary, false)
	r.expectValues(r.client)
}

// Nothing that a plugin may answer leaves plain text behind, or a seed that nobody opens.
func TestKMSGarbageIsRefused(t *testing.T) {
	t.Parallel()
	r := newKMSRun(t, harness.Native)
	r.up()
	for why, behaviour := range map[string]kmsplugin.Behaviour{
		"key_id is empty":           {NoKeyID: true},
		"exceeds the limit of 1024": {Bloated: true},
		"key ID key-1-of-another":   {Liar: true},
	} {
		r.plugin.Behave(behaviour)
		r.refused(why)
	}
	r.plugin.Behave(kmsplugin.Behaviour{Delay: time.Second})
	r.restart("--encryption-config=" + r.config)
	r.plugin.Behave(kmsplugin.Behaviour{})
	r.awaitSettled()
	r.put("sealed", 5)
	r.expectFound(canary, false)
}

// A key that the plugin has lost is lost for the next start, and not for the server that runs.
func TestKMSKeyIsLost(t *testing.T) {
	t.Parallel()
	r := newKMSRun(t, harness.Native)
	r.protect()
	r.put("sealed", 5)
	socket := strings.TrimPrefix(r.plugin.Endpoint(), "unix://")
	lost := r.plugin
	lost.Down()
	r.plugin = newPlugin(t, socket) // with a key-1 of its own
	r.up()
	r.refused("kms/vault/key-1", "does not decrypt this")
	r.plugin.Lose("key-1")
	r.refused("kms/vault/key-1", "no key key-1")
	r.plugin.Down()

	r.plugin = lost
	r.up()
	harness.Must(t, r.server.Start())
	lost.Lose("key-1")
	local := NewKey("secretbox", "key2")
	r.configureKMS(local)
	harness.Must(t, r.server.AwaitLog("the encryption configuration has changed", harness.Timeout))
	lost.Down()
	r.configure(local)
	r.restart("--encryption-config=" + r.config)
	r.expectValues(r.client)
	r.expectFound(canary, false)
}
