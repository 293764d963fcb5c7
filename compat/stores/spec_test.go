package stores

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"keelson/compat/harness"
)

func TestForms(t *testing.T) {
	t.Chdir(t.TempDir())
	harness.Must(t, os.WriteFile("my store", nil, 0o700))
	harness.Must(t, os.WriteFile("rules.yaml", nil, 0o600))
	absolute := func(name string) string { return harness.MustValue(filepath.Abs(name))(t) }
	for text, want := range map[string]Spec{
		"etcd":                               {Kind: harness.Etcd},
		"kine-mysql":                         {Kind: harness.Kine, KineDatabase: harness.MySQL},
		` native  --a=1 --b 'x y' `:          {Kind: harness.Native, Flags: []string{"--a=1", "--b", "x y"}},
		"mysql --fault-rules rules.yaml --a": {Kind: harness.MySQL, Flags: []string{"--a"}, FaultRules: absolute("rules.yaml")},
		"memory --fault-rules=rules.yaml":    {Kind: harness.Memory, FaultRules: absolute("rules.yaml")},
		`"./my store" --fault-rules=x`:       {Kind: harness.Program, Program: absolute("my store"), Flags: []string{"--fault-rules=x"}},
		"https://a:1,b:2 --cacert=ca --key-prefix=mine": {Kind: External,
			Access: Access{Endpoints: []string{"https://a:1", "https://b:2"}, CAFile: absolute("ca"), Prefix: "/mine"}},
	} {
		if got, err := Parse(text); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, %v", text, got, err)
		}
	}
	for text, want := range map[string]string{
		"":                               "empty",
		"kine-memory":                    "unknown backend",
		"mystore":                        "a path with a slash",
		"./missing":                      "no such file",
		"./rules.yaml":                   "permission denied",
		"etcd native":                    "an argument of its own",
		"native '--a":                    "not closed",
		"etcd --fault-rules=rules.yaml":  "only Keelson's backends",
		"native --fault-rules=none.yaml": "no such file",
		"http://a:1 --quota=1":           "takes only",
		"http://root:secret@a:1":         "HOST:PORT",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
