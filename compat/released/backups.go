package released

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"keelson/compat/harness"
)

// BackedUp are the stores that a release has written with --backup-url. NAME.tar.xz holds the folders data and backups,
// and NAME.txt is what a client sees after the release's own restore of the newest point.
var BackedUp = []Store{
	{Name: "backups", Kind: harness.Native},
	{Name: "encrypted-backups", Kind: harness.Native, Encrypts: shortValues},
}

// backupRole is added between the two full backups.
const backupRole = "reader"

// BackupFlag is the destination of the store in `folder`.
func BackupFlag(folder string) string { return "--backup-url=" + filepath.Join(folder, "backups") }

// KeyFlags let a command decrypt the backups of the store in `folder`.
func (s Store) KeyFlags(folder string) []string {
	if s.Encrypts == "" {
		return nil
	}
	return []string{"--encryption-config=" + configIn(folder)}
}

// WriteBackups has a running server write two full backups, with changes and a role between them and changes after them.
// It stops the server and packs its folder.
func (s Store) WriteBackups(server *harness.Server, release string) error {
	client, err := server.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	addRole := func() error {
		_, err := client.RoleAdd(ctx, backupRole)
		return err
	}
	return errors.Join(server.AwaitLog("saved and verified a full backup", limit), Append(server, "a"), addRole(),
		run(server.Binary, "backup", "now", "--endpoint="+server.ClientURL), Append(server, "b"), server.Stop(),
		s.packFolders(release, server.Dir, "data", "backups"))
}

// RestoredView restores the backups in `folder` with their history, and returns what a client sees of the result.
func (s Store) RestoredView(binary, folder string, flags ...string) ([]string, error) {
	work, err := os.MkdirTemp(folder, "restored-")
	if err != nil {
		return nil, err
	}
	options, err := s.Options(work)
	if err != nil {
		return nil, err
	}
	options.Binary = binary
	if err := run(slices.Concat([]string{binary, "restore", BackupFlag(folder), "--bump-revision=0", "--mark-compacted=false",
		"--to=native:" + filepath.Join(work, "data")}, s.KeyFlags(work), flags)...); err != nil {
		return nil, err
	}
	server, err := harness.New(options)
	if err != nil {
		return nil, err
	}
	defer server.Kill()
	return View(server)
}
