package harness

import "slices"

// Keelson's backends. A test of every backend takes them from here, so that it also covers a new one.
var (
	SQLBackends     = []Kind{SQLite, Postgres, MySQL}
	DurableBackends = slices.Concat([]Kind{Native}, SQLBackends)
	Backends        = slices.Concat([]Kind{Memory}, DurableBackends)
	EtcdAndBackends = slices.Concat([]Kind{Etcd}, Backends)
)

// Remote is whether the backend uses a database server.
func (k Kind) Remote() bool { return k.SQL() && k != SQLite }

// SQL is whether the backend keeps its log in SQL tables.
func (k Kind) SQL() bool { return slices.Contains(SQLBackends, k) }
