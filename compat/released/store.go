package released

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"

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
	Encrypts string // the selector of its EncryptionConfiguration; "" for a plaintext store
	Snapshot bool   // kept as an encrypted snapshot, which `keelson migrate` restores
}

// The long values stay plaintext, so that the files compress.
const shortValues = "prefixes: [/a/key-, /b/key-, /c/]"

// Stores are those of each release.
var Stores = []Store{
	{Name: "native", Kind: harness.Native},
	{Name: "checkpoint", Kind: harness.Native, Saved: true},
	{Name: "sqlite", Kind: harness.SQLite, Saved: true},
	{Name: "postgres", Kind: harness.Postgres, Saved: true},
	{Name: "encrypted-native", Kind: harness.Native, Encrypts: "all: true"},
	{Name: "encrypted-checkpoint", Kind: harness.Native, Saved: true, Encrypts: shortValues},
	{Name: "encrypted-sqlite", Kind: harness.SQLite, Saved: true, Encrypts: shortValues},
	{Name: "encrypted-postgres", Kind: harness.Postgres, Saved: true, Encrypts: shortValues},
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
		"--to=native:"+filepath.Join(folder, "data"))
}

// Pack writes the data of a server that was stopped into the release's folder.
func (s Store) Pack(server *harness.Server, release string) error {
	if s.Kind != harness.Postgres {
		return s.packFolders(release, server.Dir, filepath.Base(server.DataDir))
	}
	database, err := harness.SharedPostgres()
	if err != nil {
		return err
	}
	dump, err := database.Dump(harness.DatabaseOf(server.Database), schema)
	if err != nil {
		return err
	}
	file := filepath.Join(release, s.Name+".sql")
	if err := os.WriteFile(file, fence.ReplaceAll([]byte(dump), nil), 0o644); err != nil {
		return err
	}
	return run("xz", "--force", file)
}

func (s Store) packFolders(release, parent string, names ...string) error {
	return run(append([]string{"tar", "--create", "--xz", "--sparse", "--hole-detection=raw", "--owner=0", "--group=0",
		"--file=" + filepath.Join(release, s.Name+".tar.xz"), "--directory=" + parent}, names...)...)
}

const schema = "keelson"

// fence is what newer versions of pg_dump write for psql, and older versions of psql do not know.
var fence = regexp.MustCompile(`(?m)^\\(un)?restrict .*\n`)

// Unpack makes the store again and gives what starts a server on it.
func (s Store) Unpack(release, folder string) (harness.Options, error) {
	options, err := s.Options(folder)
	if err != nil {
		return options, err
	}
	if s.Snapshot {
		return options, s.restoreSnapshot(release, folder)
	}
	if s.Kind != harness.Postgres {
		return options, run("tar", "--extract", "--xz", "--no-same-owner", "--file="+filepath.Join(release, s.Name+".tar.xz"),
			"--directory="+folder)
	}
	database, err := harness.SharedPostgres()
	if err != nil {
		return options, err
	}
	if options.Database, err = database.CreateDatabase(); err != nil {
		return options, err
	}
	dump, err := exec.Command("xz", "--decompress", "--stdout", filepath.Join(release, s.Name+".sql.xz")).Output()
	if err != nil {
		return options, err
	}
	name := harness.DatabaseOf(options.Database)
	if _, err = database.Exec(name, "CREATE SCHEMA "+schema+" AUTHORIZATION keelson"); err != nil {
		return options, err
	}
	return options, database.Load(name, schema, string(dump), true)
}

func run(arguments ...string) error {
	if out, err := exec.Command(arguments[0], arguments[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%q: %w: %s", arguments, err, out)
	}
	return nil
}
