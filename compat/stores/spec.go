// Package stores reads the stores that a user names to `./dev swap` and `./dev conformance`, and builds and prepares
// them. docs/experiments.md lists the forms.
package stores

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"keelson/compat/harness"
	"keelson/compat/harness/builder"
)

// External is the kind of a store that runs already.
const External harness.Kind = "external"

const faultRulesFlag = "--fault-rules"

// Kinds lists the stores that can be started by name.
var Kinds = slices.Concat(harness.DurableBackends, []harness.Kind{harness.Memory, harness.Etcd, harness.Kine})

// Spec is a store. One with only a Kind of Kinds is valid.
type Spec struct {
	Kind         harness.Kind // one of Kinds, harness.Program or External
	KineDatabase harness.Kind // one of harness.SQLBackends; by default SQLite
	Program      string       // absolute path
	Flags        []string     // for the server, after those of the harness
	FaultRules   string       // absolute path; the server is then keelson-lab
	Access       Access       // of External, after Normalize
}

// Parse reads a name, the path of a program or URLs, each with any flags after it.
func Parse(text string) (Spec, error) {
	words, err := harness.SplitWords(text)
	if err != nil || len(words) == 0 {
		return Spec{}, cmp.Or(err, errors.New("a store is empty"))
	}
	first, flags := words[0], words[1:]
	if strings.Contains(first, "://") {
		return parseExternal(first, flags)
	}
	var spec Spec
	database, isKine := strings.CutPrefix(first, "kine-")
	switch {
	case strings.Contains(first, "/"):
		spec.Kind = harness.Program
		spec.Program, err = findProgram(first)
	case isKine && harness.Kind(database).SQL():
		spec.Kind, spec.KineDatabase = harness.Kine, harness.Kind(database)
	case slices.Contains(Kinds, harness.Kind(first)):
		spec.Kind = harness.Kind(first)
	default:
		err = fmt.Errorf("unknown backend %q; choose one of %v, kine-postgres or kine-mysql, or give a path with a slash or a URL", first, Kinds)
	}
	if err == nil {
		err = spec.takeFlags(flags)
	}
	return spec, err
}

func findProgram(path string) (string, error) {
	if _, err := exec.LookPath(path); err != nil {
		return "", err
	}
	return filepath.Abs(path)
}

func parseExternal(urls string, arguments []string) (Spec, error) {
	spec := Spec{Kind: External, Access: Access{Endpoints: strings.Split(urls, ",")}}
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	spec.Access.AddFlags(flags)
	if flags.Parse(arguments) != nil || flags.NArg() > 0 {
		return spec, errors.New("a running store takes only --cacert, --cert, --key, --key-prefix and --allow-compaction")
	}
	err := spec.Access.Normalize()
	return spec, err
}

// takeFlags keeps the flags, apart from the one that chooses keelson-lab.
func (s *Spec) takeFlags(flags []string) error {
	if len(flags) > 0 && s.Kind != harness.Program && !strings.HasPrefix(flags[0], "-") {
		return fmt.Errorf("%q is not a flag; give each store as an argument of its own", flags[0])
	}
	for i := 0; i < len(flags); i++ {
		name, file, hasValue := strings.Cut(flags[i], "=")
		if name != faultRulesFlag || s.Kind == harness.Program {
			s.Flags = append(s.Flags, flags[i])
			continue
		}
		if !hasValue && i+1 < len(flags) {
			i++
			file = flags[i]
		}
		if err := s.UseFaults(file); err != nil {
			return err
		}
	}
	return nil
}

// UseFaults makes the store inject the faults of a rule file.
func (s *Spec) UseFaults(file string) (err error) {
	if !s.IsKeelson() {
		return fmt.Errorf("only Keelson's backends inject faults, not %s", s.Name())
	}
	if _, err := os.ReadFile(file); err != nil {
		return fmt.Errorf("cannot read the fault rules: %w", err)
	}
	s.FaultRules, err = filepath.Abs(file)
	return err
}

// IsKeelson is whether the store is one of Keelson's backends.
func (s Spec) IsKeelson() bool { return slices.Contains(harness.Backends, s.Kind) }

// Name is short, and has none of the flags.
func (s Spec) Name() string {
	switch {
	case s.Kind == harness.Program:
		return filepath.Base(s.Program)
	case s.Kind == External:
		return s.Access.Addresses()[0]
	case s.KineDatabase != "":
		return "kine-" + string(s.KineDatabase)
	}
	return string(s.Kind)
}

// DatabaseServer is harness.Postgres or harness.MySQL if the store needs one, and otherwise empty.
func (s Spec) DatabaseServer() harness.Kind {
	if kind := cmp.Or(s.KineDatabase, s.Kind); kind.Remote() {
		return kind
	}
	return ""
}

// Build builds the server and installs its database, where they are missing.
func (s Spec) Build(ctx context.Context) error {
	if err := s.InstallDatabase(ctx); err != nil {
		return err
	}
	switch {
	case s.FaultRules != "":
		return builder.Lab(ctx)
	case s.IsKeelson():
		return builder.Keelson(ctx)
	case s.Kind == harness.Etcd || s.Kind == harness.Kine:
		return builder.Tools(ctx, string(s.Kind))
	}
	return nil
}

// InstallDatabase installs the database server, if the store needs one.
func (s Spec) InstallDatabase(ctx context.Context) error {
	packages := map[harness.Kind]string{harness.Postgres: "postgresql", harness.MySQL: "mariadb-server"}
	if name, needed := packages[s.DatabaseServer()]; needed {
		return builder.Packages(ctx, name)
	}
	return nil
}

// Command is the server's path, and the flags that the user has chosen. Requires: the store is not External.
func (s Spec) Command() (path string, flags []string, err error) {
	flags = slices.Clone(s.Flags)
	switch {
	case s.FaultRules != "":
		flags = append(flags, faultRulesFlag+"="+s.FaultRules)
		path, err = harness.LabBinary()
	case s.IsKeelson():
		path, err = harness.KeelsonBinary()
	case s.Kind == harness.Program:
		path = s.Program
	default:
		path, err = harness.Tool(string(s.Kind))
	}
	return path, flags, err
}

// KineFile is kine's SQLite file, in the directory of a store.
func KineFile(dir string) string { return filepath.Join(dir, "kine.db") }

// Prepare returns the options of an empty store in `dir`. If that needs a database server, it starts one in TMPDIR,
// which the caller removes, after an error too. Requires: the store is not External.
func (s Spec) Prepare(dir string) (options harness.Options, database harness.Database, err error) {
	options = harness.Options{Kind: s.Kind, Dir: dir}
	if options.Binary, options.Flags, err = s.Command(); err != nil {
		return options, nil, err
	}
	server := s.DatabaseServer()
	if server == "" {
		if s.Kind == harness.Kine {
			options.Database = harness.KineSQLite(KineFile(dir), "NORMAL")
		}
		return options, nil, nil
	}
	if err := harness.CheckDatabaseDir(server, os.TempDir()); err != nil {
		return options, nil, fmt.Errorf("%w; choose another TMPDIR", err)
	}
	started, err := harness.NewDatabase(server)
	if err != nil {
		return options, nil, err
	}
	options.Database, err = started.CreateDatabase()
	if s.KineDatabase == harness.Postgres {
		options.Database = harness.KinePostgres(options.Database)
	}
	return options, started, err
}
