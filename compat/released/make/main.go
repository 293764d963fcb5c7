// Command make writes the stores of a release, and what must be found in them, into tests/released. From
// compat, with the path of the released binary and the release's name:
//
//	go run ./released/make /usr/bin/keelson 0.2.0
package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"keelson/compat/harness"
	"keelson/compat/released"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: make BINARY RELEASE")
		os.Exit(2)
	}
	err := release(os.Args[1], filepath.Join(released.Folder(), os.Args[2]))
	harness.RemoveShared()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func release(binary, folder string) error {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	surface, err := released.Flags(binary)
	if err != nil {
		return err
	}
	for i, store := range slices.Concat(released.Stores, released.BackedUp, []released.Store{released.LacksWrites}) {
		served, err := write(store, i >= len(released.Stores), binary, folder)
		if err != nil {
			return fmt.Errorf("%s: %w", store.Name, err)
		}
		surface = append(surface, served...)
	}
	if err := writeCluster(binary, folder); err != nil {
		return fmt.Errorf("cluster: %w", err)
	}
	slices.Sort(surface)
	return save(folder, "surface", slices.Compact(surface))
}

func save(folder, name string, lines []string) error {
	return os.WriteFile(filepath.Join(folder, name+".txt"), []byte(strings.Join(lines, "\n")+"\n"), 0o644)
}

// write makes one store or its backups, and returns what its server serves.
func write(store released.Store, backups bool, binary, folder string) ([]string, error) {
	work, err := os.MkdirTemp("", "keelson-released-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(work)
	options, err := store.Options(work)
	if err != nil {
		return nil, err
	}
	options.Binary = binary
	if backups {
		options.Flags = append(options.Flags, released.BackupFlag(work), "--backup-archive-interval=10ms")
	}
	server, err := harness.New(options)
	if err != nil {
		return nil, err
	}
	defer server.Kill()
	if store.Name == released.LacksWrites.Name {
		timeline, err := released.WriteMissingWrites(server, folder)
		return nil, errors.Join(err, save(folder, store.Name, []string{timeline}))
	}
	if backups {
		return writeBackups(store, server, work, folder)
	}
	return writeStore(store, server, folder)
}

func writeStore(store released.Store, server *harness.Server, folder string) ([]string, error) {
	if err := store.Write(server); err != nil {
		return nil, err
	}
	// Packed before the server applies the last bump, because it then saves a checkpoint. It starts as in the tests.
	if store.Bumped {
		err := errors.Join(released.Bump(server), store.Pack(server, folder), released.ForgetServer(server.Options))
		if err := errors.Join(err, server.Start()); err != nil {
			return nil, err
		}
	}
	view, err := released.View(server)
	if err != nil {
		return nil, err
	}
	served, err := released.Served(server)
	if err != nil {
		return nil, err
	}
	if err := save(folder, store.Name, view); err != nil {
		return nil, err
	}
	if store.Bumped {
		return served, nil
	}
	if store.Snapshot {
		return served, store.SaveSnapshot(server, folder)
	}
	// In SQL a server takes leave, or it would count as live for a clock that is behind the one here.
	if store.Kind == harness.Native {
		server.Kill()
	} else if err := server.Stop(); err != nil {
		return nil, err
	}
	if store.Kind.Remote() && store.Encrypts == "" {
		if err := store.SavePosition(server, folder); err != nil {
			return nil, err
		}
	}
	return served, store.Pack(server, folder)
}

func writeBackups(store released.Store, server *harness.Server, work, folder string) ([]string, error) {
	served, err := released.Served(server)
	if err != nil {
		return nil, err
	}
	if err := store.WriteBackups(server, folder); err != nil {
		return nil, err
	}
	view, err := store.RestoredView(server.Binary, work)
	if err != nil {
		return nil, err
	}
	return served, save(folder, store.Name, view)
}

func writeCluster(binary, folder string) error {
	work, err := os.MkdirTemp("", "keelson-released-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	cluster, err := released.NewCluster(binary, work)
	if err != nil {
		return err
	}
	defer cluster.Close()
	if err := cluster.Each((*harness.Server).Start); err != nil {
		return err
	}
	if err := (released.Store{Saved: true}).Write(cluster.Members[0]); err != nil {
		return err
	}
	view, err := cluster.View()
	if err != nil {
		return err
	}
	if err := save(folder, "cluster", view); err != nil {
		return err
	}
	return cluster.Pack(folder)
}
