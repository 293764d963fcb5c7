package released

import (
	"errors"
	"os"
	"path/filepath"

	"keelson/compat/harness"
)

// LacksWrites is a store whose backups record that it lacks the writes of an earlier timeline. NAME.tar.xz holds the folders
// data and backups, and NAME.txt the name of that timeline.
var LacksWrites = Store{Name: "missing-writes", Kind: harness.Native}

const missingWritesWarning = "this store lacks writes that its backup has"

// WriteMissingWrites has a running server with backups write, lose its data, and start while they are unreachable. It stops the
// server, packs its folder, and returns the timeline of the lost writes.
func WriteMissingWrites(server *harness.Server, release string) (string, error) {
	err := errors.Join(server.AwaitLog("saved and verified a full backup", limit), Append(server, "a"), server.Stop())
	if err != nil {
		return "", err
	}
	backups := filepath.Join(server.Dir, "backups")
	timelines, err := os.ReadDir(backups)
	if err != nil {
		return "", err
	}
	err = errors.Join(os.RemoveAll(server.DataDir), os.Rename(backups, backups+".down"), os.Symlink(backups, backups),
		server.Start(), os.Remove(backups), os.Rename(backups+".down", backups),
		server.AwaitLog(missingWritesWarning, limit), server.Stop())
	if err != nil {
		return "", err
	}
	return timelines[0].Name(), LacksWrites.packFolders(release, server.Dir, "data", "backups")
}
