package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"keelson/compat/encryption"
	"keelson/compat/encryption/kmsplugin"
	"keelson/compat/harness"
)

const (
	canary  = "canary-of-a-backed-up-secret"
	secrets = "resources: [secrets]"
)

func expectNoPlaintext(t *testing.T, folder string) {
	t.Helper()
	found, err := encryption.Find(folder, canary)
	if err != nil || len(found) > 0 {
		t.Fatalf("plaintext in %v: %v", found, err)
	}
}

// TestEncryptedBackups restores a full backup of one key and changes of another to each backend.
//
//keelson:ci
func TestEncryptedBackups(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	folder := t.TempDir()
	config := func(name string, keys ...string) string {
		path := filepath.Join(folder, name)
		harness.Must(t, harness.WriteEncryptionConfig(path, secrets, keys...))
		return "--encryption-config=" + path
	}
	server, client := d.serve(harness.Native, config("server", "old"))
	put(t, client, "/registry/secrets/a/in-the-full-backup", canary)
	put(t, client, "/registry/pods/a/b", "not encrypted")
	d.backUp(server)
	config("server", "new", "old")
	harness.Must(t, server.AwaitOnlyKey("new", timeout))
	config("server", "new")
	harness.Must(t, server.Restart())
	client = connect(t, server)
	awaitArchived(t, server, put(t, client, "/registry/secrets/a/in-the-changes", canary))
	wanted := readKeys(t, client)
	// The server takes a full backup with the new key. Without it, the restore needs both keys.
	harness.Eventually(t, func() error {
		if fulls := d.unbroken().Full; !strings.HasPrefix(fulls[len(fulls)-1].Keys[0][0], "secretbox/new/") {
			return fmt.Errorf("no full backup with the new key: %+v", fulls)
		}
		return nil
	})
	harness.Must(t, server.Stop())
	expectNoPlaintext(t, d.url)
	d.restore(harness.Options{Kind: harness.Native}, config("only-new", "new"))
	for _, full := range d.unbroken().Full[2:] {
		harness.Must(t, os.Remove(filepath.Join(d.url, strings.TrimSuffix(full.Path, "db")+"json")))
	}

	listed := d.unbroken()
	expectText(t, fmt.Sprint(listed.Full[1].Keys), "[[secretbox/old/")
	expectText(t, fmt.Sprint(listed.Restorable[0].Keys), "[secretbox/old/", "[secretbox/new/")
	expectText(t, d.run("backup", "list").stdout, "secretbox/old/", "secretbox/new/")
	restore := []string{"restore", "--data-dir", t.TempDir()}
	expectText(t, d.fail(restore...), listed.Full[1].Path, "needs secretbox/old/", "pass --encryption-config")
	expectText(t, d.fail(append(restore, config("only-old", "old"))...), "/changes/", "needs secretbox/new/")
	expectText(t, d.fail("backup", "verify", config("only-new", "new")), "needs secretbox/old/")
	d.verify()
	both := config("both", "new", "old")
	d.verify(both)

	postgres := harness.StartPostgres(t)
	for _, kind := range harness.DurableBackends {
		options := harness.Options{Kind: kind, Flags: []string{config("only-new", "new")}}
		if kind == harness.Postgres {
			var err error
			options.Database, err = postgres.CreateDatabase()
			harness.Must(t, err)
		}
		r := d.restore(options, both)
		expectNoPlaintext(t, r.Dir)
		harness.Must(t, r.Start())
		put(t, connect(t, r.Server), "/registry/secrets/a/later", canary)
		harness.Must(t, r.Restart())
		restoredClient := connect(t, r.Server)
		_, err := restoredClient.Delete(bounded(t), "/registry/secrets/a/later")
		harness.Must(t, err)
		expectKeys(t, restoredClient, wanted)
		harness.Must(t, r.Stop())
		expectNoPlaintext(t, r.Dir)
	}
	harness.Must(t, postgres.Stop())
	expectNoPlaintext(t, postgres.Folder)
}

// TestRestoreOnlyDecrypts counts the calls of a KMS plugin. Reading a second keyring used to wait for ever.
func TestRestoreOnlyDecrypts(t *testing.T) {
	t.Parallel()
	plugin, err := kmsplugin.New(fmt.Sprintf("@keelson-backup-%d", os.Getpid()), "key-1")
	harness.Must(t, err)
	harness.Must(t, plugin.Up())
	defer plugin.Down()
	path := filepath.Join(t.TempDir(), "encryption.yaml")
	harness.Must(t, os.WriteFile(path, fmt.Appendf(nil, "%s  - kms: {apiVersion: v2, name: vault, endpoint: '%s'}\n",
		encryption.Configuration(), plugin.Endpoint()), 0o600))
	config := "--encryption-config=" + path
	d := newDirectory(t)
	server, client := d.serve(harness.Postgres, config)
	awaitArchived(t, server, put(t, client, "/registry/secrets/a/b", canary))
	_, err = server.Encryption("rotate")
	harness.Must(t, err)
	awaitArchived(t, server, put(t, client, "/registry/secrets/a/c", canary))
	wanted := readKeys(t, client)
	harness.Must(t, server.Stop())
	expectNoPlaintext(t, d.url)

	encrypts, statuses, decrypts := plugin.Calls("Encrypt"), plugin.Calls("Status"), plugin.Calls("Decrypt")
	d.verify(config)
	r := d.restore(harness.Options{Kind: harness.SQLite, Flags: []string{config}}, config)
	if plugin.Calls("Encrypt") != encrypts || plugin.Calls("Status") != statuses || plugin.Calls("Decrypt") == decrypts {
		t.Fatal("expected calls of Decrypt only")
	}
	expectNoPlaintext(t, r.Dir)
	harness.Must(t, r.Start())
	expectKeys(t, connect(t, r.Server), wanted)
}
