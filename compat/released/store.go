package released

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"keelson/compat/harness"
)

// Folder holds a folder for each release.
func Folder() string { return filepath.Join(harness.Root(), "tests", "released") }

// Store is one of the stores of a release, in the files NAME.txt, what a client sees of it, and NAME.tar.xz
// or NAME.sql.xz or NAME.db.xz.
type Store struct {
	Name     string
	Kind     harness.Kind
	Saved    bool   // the first half of its history is in a checkpoint, not in the log
	Reused   bool   // its database file has rows in pages that compacted rows had before
	Bumped   bool   // it has a revision bump in its checkpoint, and one at the end of its log
	Encrypts string // the selector of its EncryptionConfiguration; "" for a plaintext store
	Snapshot bool   // kept as an encrypted snapshot, which `keelson migrate` restores
}

// The long values stay plaintext, so that the files compress.
const shortValues = "prefixes: [/a/key-, /b/key-, /c/]"

// Stores are those of the newest release. Earlier ones lack some.
var Stores = []Store{
	{Name: "native", Kind: harness.Native},
	{Name: "checkpoint", Kind: harness.Native, Saved: true},
	{Name: "sqlite", Kind: harness.SQLite, Saved: true},
	{Name: "postgres", Kind: harness.Postgres, Saved: true},
	{Name: "mysql", Kind: harness.MySQL, Saved: true},
	{Name: "reused-pages", Kind: harness.Native, Reused: true},
	{Name: "bumped-sqlite", Kind: harness.SQLite, Bumped: true},
	{Name: "bumped-postgres", Kind: harness.Postgres, Bumped: true},
	{Name: "bumped-mysql", Kind: harness.MySQL, Bumped: true},
	{Name: "encrypted-native", Kind: harness.Native, Encrypts: "all: true"},
	{Name: "encrypted-checkpoint", Kind: harness.Native, Saved: true, Encrypts: shortValues},
	{Name: "encrypted-sqlite", Kind: harness.SQLite, Saved: true, Encrypts: shortValues},
	{Name: "encrypted-postgres", Kind: harness.Postgres, Saved: true, Encrypts: shortValues},
	{Name: "encrypted-mysql", Kind: harness.MySQL, Saved: true, Encrypts: shortValues},
	{Name: "encrypted-reused-pages", Kind: harness.Native, Reused: true, Encrypts: shortValues},
	{Name: "encrypted-bumped-mysql", Kind: harness.MySQL, Bumped: true, Encrypts: shortValues},
	{Name: "encrypted-snapshot", Kind: harness.Native, Encrypts: shortValues, Snapshot: true},
}

func configIn(folder string) string { return filepath.Join(folder, "encryption.yaml") }

// Options start a server on the store. The addresses that it names itself by are fixed, since the ids of
// members are made of them; it listens where the harness has it listen.
func (s Store) Options(folder string) (harness.Options, error) {
	options := harness.Options{Kind: s.Kind, Dir: folder, Flags: []string{
		"--advertise-client-urls=http://localhost:2379", "--initial-advertise-peer-urls=http://localhost:2380",
		"--initial-cluster=default=http://localhost:2380",
	}}
	if s.Encrypts == "" {
		return options, nil
	}
	options.Flags = append(options.Flags, "--encryption-config="+configIn(folder), "--encryption-seal-snapshots")
	return options, harness.WriteEncryptionConfig(configIn(folder), s.Encrypts, "released")
}

// SaveSnapshot writes a snapshot of the running server into the release's folder.
func (s Store) SaveSnapshot(server *harness.Server, release string) error {
	client, err := server.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	response, err := client.SnapshotWithVersion(ctx)
	if err != nil {
		return err
	}
	defer response.Snapshot.Close()
	data, err := io.ReadAll(response.Snapshot)
	if err != nil {
		return err
	}
	file := filepath.Join(release, s.Name+".db")
	if err := os.WriteFile(file, data, 0o644); err != nil {
		return err
	}
	return run("xz", "--force", file)
}

func (s Store) restoreSnapshot(release, folder string) error {
	binary, err := harness.KeelsonBinary()
	if err != nil {
		return err
	}
	data, err := exec.Command("xz", "--decompress", "--stdout", filepath.Join(release, s.Name+".db.xz")).Output()
	if err != nil {
		return err
	}
	file := filepath.Join(folder, "snapshot.db")
	if err := os.WriteFile(file, data, 0o600); err != nil {
		return err
	}
	return run(binary, "migrate", "--from=snapshot:"+file, "--encryption-config="+configIn(folder),
		"--bump-revision=0", "--to=native:"+filepath.Join(folder, "data"))
}

// Pack writes the data of a server that was stopped into the release's folder.
func (s Store) Pack(server *harness.Server, release string) error {
	if s.Kind.Remote() {
		return s.dump(server, release)
	}
	return s.packFolders(release, server.Dir, filepath.Base(server.DataDir))
}

func (s Store) packFolders(release, parent string, names ...string) error {
	return run(append([]string{"tar", "--create", "--xz", "--sparse", "--hole-detection=raw", "--owner=0", "--group=0",
		"--file=" + filepath.Join(release, s.Name+".tar.xz"), "--directory=" + parent}, names...)...)
}

// Unpack makes the store again and gives what starts a server on it.
func (s Store) Unpack(release, folder string) (harness.Options, error) {
	options, err := s.Options(folder)
	if err != nil {
		return options, err
	}
	if s.Snapshot {
		return options, s.restoreSnapshot(release, folder)
	}
	if s.Kind.Remote() {
		options.Database, err = s.load(release)
		return options, errors.Join(err, s.restorePosition(release, folder))
	}
	return options, run("tar", "--extract", "--xz", "--no-same-owner", "--file="+filepath.Join(release, s.Name+".tar.xz"),
		"--directory="+folder)
}

func run(arguments ...string) error {
	if out, err := exec.Command(arguments[0], arguments[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%q: %w: %s", arguments, err, out)
	}
	return nil
}
