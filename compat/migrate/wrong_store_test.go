package migrate

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// In each test of this file, a server used to be ready with an empty or an outdated store.

const startsEmpty = "the server would start empty"

// lived returns a stopped server that has served one key.
func lived(t *testing.T, options harness.Options) *harness.Server {
	t.Helper()
	s := harness.Start(t, options)
	harness.MustValue(harness.Connect(t, s).Put(t.Context(), "key", "value"))(t)
	harness.Must(t, s.Stop())
	return s
}

// expectKeyCount asks a running server, and stops it.
func expectKeyCount(t *testing.T, s *harness.Server, wanted int64) {
	t.Helper()
	if found := harness.MustValue(harness.Connect(t, s).Get(t.Context(), "key"))(t).Count; found != wanted {
		t.Fatalf("the server has %d keys, not %d", found, wanted)
	}
	harness.Must(t, s.Stop())
}

func expectTheKey(t *testing.T, s *harness.Server) {
	t.Helper()
	harness.Must(t, s.Start())
	expectKeyCount(t, s, 1)
}

// pointAt makes an SQL server use another store, which is given as an argument of `keelson migrate`.
func pointAt(s *harness.Server, place string) {
	s.Flags = []string{"--backend-url=" + strings.Replace(place, "sqlite:", "sqlite://", 1)}
}

//keelson:ci
func TestAMissingStoreIsRefused(t *testing.T) {
	t.Parallel()
	for _, kind := range harness.SQLBackends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			_, right := holder(t, kind)
			_, empty := holder(t, kind)
			first, second := harness.PrepareForTest(t, harness.Options{Kind: kind}), harness.PrepareForTest(t, harness.Options{Kind: kind})
			for _, s := range []*harness.Server{first, second} {
				pointAt(s, right)
				harness.Must(t, s.Start())
				harness.MustValue(harness.Connect(t, s).Put(t.Context(), "key", "value"))(t)
				harness.Must(t, s.Stop())
			}
			pointAt(first, empty)
			harness.ExpectRefusal(t, first, startsEmpty, "last served the "+string(kind)+" store")
			first.Kind, first.Flags = harness.Native, nil
			harness.ExpectRefusal(t, first, startsEmpty)
			first.Kind = kind
			pointAt(first, right)
			expectTheKey(t, first)

			// One code gives up the store for all its instances, and none of them goes back to it by mistake.
			pointAt(first, empty)
			harness.StartAccepted(t, first, startsEmpty)
			expectKeyCount(t, first, 0)
			pointAt(second, empty)
			harness.ExpectRefusal(t, second, "the database holds the store", first.Flags[1])
			accept := first.Flags[1]
			pointAt(first, right)
			first.Flags = append(first.Flags, accept)
			harness.ExpectRefusal(t, first, "the database holds the store")
		})
	}
}

func TestEveryInstanceMovesToACopy(t *testing.T) {
	t.Parallel()
	first := lived(t, harness.Options{Kind: harness.Postgres})
	second := lived(t, harness.Options{Kind: harness.Postgres, Database: first.Database})
	original, copied := first.Database, newDatabase(t)
	mustMigrate(t, original, copied)
	for _, s := range []*harness.Server{first, second} {
		s.Database = copied
		expectTheKey(t, s)
	}
	first.Database = original
	harness.ExpectRefusal(t, first, "the database holds the store")
}

// That another cluster's store once came from a migration does not make it the successor of this one.
func TestAnotherClustersCopyIsRefused(t *testing.T) {
	t.Parallel()
	s := lived(t, harness.Options{Kind: harness.Postgres})
	other := newDatabase(t)
	mustMigrate(t, "native:"+lived(t, harness.Options{Kind: harness.Native}).DataDir, other)
	lived(t, harness.Options{Kind: harness.Postgres, Database: other})
	expectTheKey(t, s)
	s.Database = other
	harness.ExpectRefusal(t, s, "the database holds the store")
}

//keelson:ci
func TestACopyIsOutdatedOnceItsSourceIsServed(t *testing.T) {
	t.Parallel()
	for _, kinds := range [][2]harness.Kind{{harness.Native, harness.Postgres}, {harness.MySQL, harness.Postgres}, {harness.Postgres, harness.Native}} {
		from, to := kinds[0], kinds[1]
		t.Run(string(from)+" to "+string(to), func(t *testing.T) {
			t.Parallel()
			s := lived(t, harness.Options{Kind: from})
			source, place, database := s.Database, "native:"+s.DataDir, ""
			if from == harness.Native {
				source = place
			}
			if to == harness.Postgres {
				database = newDatabase(t)
				place = database
			}
			mustMigrate(t, source, place, "--initial-advertise-peer-urls="+s.PeerURL)
			harness.Must(t, s.Start())
			harness.MustValue(harness.Connect(t, s).Put(t.Context(), "later", ""))(t)
			harness.Must(t, s.Stop())
			s.Kind, s.Database = to, database
			harness.StartAccepted(t, s, "data directory "+s.DataDir)
			expectKeyCount(t, s, 1)
			s.Flags = nil
			expectTheKey(t, s)
		})
	}
}

//keelson:ci
func TestABackendIsChangedOnlyByAMigration(t *testing.T) {
	t.Parallel()
	for _, kind := range harness.SQLBackends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			s := lived(t, harness.Options{Kind: harness.Native})
			options, place := holder(t, kind)
			s.Kind, s.Database = kind, options.Database
			pointAt(s, place)
			harness.ExpectRefusal(t, s, startsEmpty, "has a native store")
			mustMigrate(t, "native:"+s.DataDir, place)
			expectTheKey(t, s)

			s.Kind, s.Flags = harness.Native, nil
			harness.StartAccepted(t, s, "the native store may be outdated")
			expectKeyCount(t, s, 1)
			s.Flags = nil
			expectTheKey(t, s)
		})
	}
}

// The package starts a native member when it is installed, before its owner has chosen a backend.
func TestAnUnusedMemberIsNoStore(t *testing.T) {
	t.Parallel()
	s := harness.Start(t, harness.Options{Kind: harness.Native})
	harness.Must(t, s.Stop())
	s.Kind, s.Database = harness.Postgres, newDatabase(t)
	harness.Must(t, s.Start())
}

// kine has no data directory, so its users start several in one working directory.
func TestKineFlagsShareAWorkingDirectory(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	for range 2 {
		harness.Must(t, harness.Start(t, withEndpoint(t, folder, newDatabase(t))).Stop())
	}
	harness.MustValue(os.Stat(filepath.Join(folder, "default.etcd", "sql_position.json")))(t)
}

func TestKineFlagsNameAnotherDatabase(t *testing.T) {
	t.Parallel()
	s := lived(t, withEndpoint(t, t.TempDir(), newDatabase(t)))
	right := s.Database
	s.Database = newDatabase(t)
	harness.ExpectRefusal(t, s, startsEmpty)
	s.Database = right
	expectTheKey(t, s)
}

func TestKineHasWrittenSinceTheCopy(t *testing.T) {
	t.Parallel()
	// Without parameters, kine's file is not in WAL mode, and no lock shows that kine runs.
	file := "sqlite://" + filepath.Join(t.TempDir(), "state.db")
	for kind, url := range map[harness.Kind]string{harness.SQLite: file, harness.Postgres: harness.KinePostgres(newDatabase(t))} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			kine := harness.Start(t, harness.Options{Kind: harness.Kine, Database: url})
			harness.Must(t, newLoader(1).loadAsAPIServer(kine, 20))
			expectFailure(t, "kine-"+url, "snapshot:"+filepath.Join(t.TempDir(), "copy"), "stop kine")
			harness.Must(t, kine.Stop())
			var schema []string
			if kind == harness.Postgres { // one named after kine's role would hide its table from kine
				schema = []string{"--backend-schema=store"}
			}
			mustMigrate(t, "kine-"+url, url, schema...)
			flags := append(schema, "--backend-url="+url)
			s := harness.Start(t, harness.Options{Kind: kind, Database: url, Flags: flags})
			harness.Must(t, s.Stop())

			harness.Must(t, kine.Start())
			harness.Must(t, newLoader(2).loadAsAPIServer(kine, 20))
			harness.Must(t, kine.Stop())
			harness.StartAccepted(t, s, "kine has written to its table")
			s.Flags = flags
			harness.Must(t, s.Restart())
		})
	}
}
