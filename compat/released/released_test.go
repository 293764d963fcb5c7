package released

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// releasesWith returns the folders of the releases that have NAME.txt.
func releasesWith(t *testing.T, name string) []string {
	t.Helper()
	folders, err := filepath.Glob(filepath.Join(Folder(), "*", name+".txt"))
	if err != nil || len(folders) == 0 {
		t.Fatalf("no release in %s has %s: %v", Folder(), name, err)
	}
	for i := range folders {
		folders[i] = filepath.Dir(folders[i])
	}
	return folders
}

func expected(t *testing.T, release, name string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(release, name+".txt"))
	harness.Must(t, err)
	return Lines(text)
}

// TestStores has the built server open every store of every release: twice, for the first start may write
// what the second one reads, and once more behind writes of its own.
//
//keelson:ci
func TestStores(t *testing.T) {
	for _, store := range Stores {
		for _, release := range releasesWith(t, store.Name) {
			t.Run(filepath.Base(release)+"/"+store.Name, func(t *testing.T) {
				t.Parallel()
				options, err := store.Unpack(release, t.TempDir())
				harness.Must(t, err)
				if store.Kind.SQL() {
					harness.Must(t, ForgetServer(options))
				}
				s := harness.Start(t, options)
				wanted := expected(t, release, store.Name)
				sees(t, s, wanted)
				if strings.Contains(s.Log(), "cannot read the position file") {
					t.Error("the position file is not understood")
				}
				again(t, s)
				sees(t, s, wanted)
				harness.Must(t, Append(s, "c"))
				written := view(t, s)
				if slices.Equal(wanted, written) {
					t.Fatal("writing changed nothing")
				}
				again(t, s)
				sees(t, s, written)
				if store.Encrypts != "" {
					harness.Must(t, s.AwaitOnlyKey("released", limit))
					_, err := s.Encryption("verify")
					harness.Must(t, err)
				}
			})
		}
	}
}

// TestRestoredStores opens SQL stores that name the database server on which they were written. They are on another one
// now, so the revision must be bumped, and the keys must stay.
func TestRestoredStores(t *testing.T) {
	for _, release := range releasesWith(t, "bumped-sqlite") {
		for _, store := range Stores {
			if !store.Kind.SQL() || !slices.Contains(releasesWith(t, store.Name), release) {
				continue
			}
			t.Run(filepath.Base(release)+"/"+store.Name, func(t *testing.T) {
				t.Parallel()
				wanted := expected(t, release, store.Name)
				found := view(t, harness.Start(t, harness.MustValue(store.Unpack(release, t.TempDir()))(t)))
				if revisionOf(t, found) < revisionOf(t, wanted)+1_000_000_000 {
					t.Errorf("%s after %s", found[0], wanted[0])
				}
				if difference := Difference(newestKeys(wanted)[1:], newestKeys(found)[1:]); difference != "" {
					t.Error(difference)
				}
			})
		}
	}
}

func revisionOf(t *testing.T, view []string) (revision int64) {
	t.Helper()
	harness.MustValue(fmt.Sscanf(view[0], "revision %d", &revision))(t)
	return revision
}

// TestCluster starts the built server on all three members of a release, writes, and restarts them.
//
//keelson:ci
func TestCluster(t *testing.T) {
	for _, release := range releasesWith(t, "cluster") {
		t.Run(filepath.Base(release), func(t *testing.T) {
			cluster, err := NewCluster("", t.TempDir())
			harness.Must(t, err)
			defer cluster.Close()
			startsWith := func(wanted []string) {
				t.Helper()
				harness.Must(t, cluster.Each((*harness.Server).Start))
				found, err := cluster.View()
				harness.Must(t, err)
				if difference := Difference(wanted, found); difference != "" {
					t.Fatal(difference)
				}
			}
			harness.Must(t, cluster.Unpack(release))
			startsWith(expected(t, release, "cluster"))
			harness.Must(t, Append(cluster.Members[0], "c"))
			written, err := cluster.View()
			harness.Must(t, err)
			harness.Must(t, cluster.Each((*harness.Server).Stop))
			startsWith(written)
		})
	}
}

// TestBackups restores the backups of a release. It then upgrades the store that wrote them, whose newest point must be
// restored without a further flag.
//
//keelson:ci
func TestBackups(t *testing.T) {
	binary := harness.MustValue(harness.KeelsonBinary())(t)
	for _, store := range BackedUp {
		for _, release := range releasesWith(t, store.Name) {
			t.Run(filepath.Base(release)+"/"+store.Name, func(t *testing.T) {
				t.Parallel()
				folder := t.TempDir()
				options := harness.MustValue(store.Unpack(release, folder))(t)
				wanted := expected(t, release, store.Name)
				restores := func(flags ...string) {
					t.Helper()
					harness.Must(t, run(append([]string{binary, "backup", "verify", BackupFlag(folder)}, store.KeyFlags(folder)...)...))
					if difference := Difference(wanted, harness.MustValue(store.RestoredView(binary, folder, flags...))(t)); difference != "" {
						t.Fatal(difference)
					}
				}
				restores()

				options.Flags = append(options.Flags, BackupFlag(folder))
				s := harness.Start(t, options)
				harness.Must(t, errors.Join(run(binary, "backup", "now", "--endpoint="+s.ClientURL), Append(s, "c")))
				newest := newestKeys(view(t, s))
				harness.Must(t, s.Stop())
				if difference := Difference(newest, newestKeys(harness.MustValue(store.RestoredView(binary, folder))(t))); difference != "" {
					t.Fatal(difference)
				}
				restores(fmt.Sprint("--to-revision=", revisionOf(t, wanted)))
			})
		}
	}
}

// TestMissingWrites upgrades a store that warns about missing writes. It must start, and warn until that is dismissed.
//
//keelson:ci
func TestMissingWrites(t *testing.T) {
	for _, release := range releasesWith(t, LacksWrites.Name) {
		folder := t.TempDir()
		options := harness.MustValue(LacksWrites.Unpack(release, folder))(t)
		options.Flags = append(options.Flags, BackupFlag(folder), "--backup-archive-interval=100ms")
		s := harness.Start(t, options)
		harness.Must(t, s.AwaitLog(missingWritesWarning, limit))
		timeline := expected(t, release, LacksWrites.Name)[0]
		harness.Must(t, run(s.Binary, "backup", "dismiss", BackupFlag(folder), "--timeline="+timeline))
		harness.Must(t, s.AwaitLog("the warning about missing writes has ended", limit))
	}
}

// newestKeys returns the lines of a view that list the keys of its last revision.
func newestKeys(lines []string) (out []string) {
	for _, line := range lines {
		if strings.HasPrefix(line, "at ") {
			out = []string{line}
		} else if strings.HasPrefix(line, "  ") {
			out = append(out, line)
		}
	}
	return out
}

func view(t *testing.T, s *harness.Server) []string {
	t.Helper()
	lines, err := View(s)
	harness.Must(t, err)
	return lines
}

func sees(t *testing.T, s *harness.Server, wanted []string) {
	t.Helper()
	if difference := Difference(wanted, view(t, s)); difference != "" {
		t.Fatal(difference)
	}
}

func again(t *testing.T, s *harness.Server) {
	t.Helper()
	harness.Must(t, s.Restart())
}

// TestNames finds every flag, path and metric of the last release in the built server.
//
//keelson:ci
func TestNames(t *testing.T) {
	binary, err := harness.KeelsonBinary()
	harness.Must(t, err)
	found, err := Flags(binary)
	harness.Must(t, err)
	for _, store := range Stores {
		options, err := store.Options(t.TempDir())
		harness.Must(t, err)
		options.Flags = append(options.Flags, BackupFlag(options.Dir))
		served, err := Served(harness.Start(t, options))
		harness.Must(t, err)
		found = append(found, served...)
	}
	for _, release := range releasesWith(t, "surface") {
		for _, name := range expected(t, release, "surface") {
			if !slices.Contains(found, name) {
				t.Errorf("%s of %s is gone", name, filepath.Base(release))
			}
		}
	}
}
