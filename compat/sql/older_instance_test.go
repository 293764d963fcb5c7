package sql

import (
	osexec "os/exec"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

// A running instance plays the older release: the level in its row is lowered, and its heartbeats go on.
func TestNothingStartsBesideAnOlderInstance(t *testing.T) {
	t.Parallel()
	for kind, table := range map[harness.Kind]string{harness.Postgres: "keelson.instances", harness.MySQL: "keelson_instances"} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			old := harness.Start(t, harness.Options{Kind: kind})
			bump := func() (string, error) {
				output, err := osexec.Command(old.Binary, "bump-revision", "--backend-url="+old.Database).CombinedOutput()
				return string(output), err
			}
			harness.MustValue(bump())(t)
			database := harness.MustValue(harness.SharedDatabase(kind))(t)
			harness.MustValue(database.Exec(harness.DatabaseOf(old.Database), "UPDATE "+table+" SET level = 2"))(t)

			output, err := bump()
			harness.Must(t, harness.Expect(err != nil, "bumped: %s", output))
			for _, text := range []string{output, refusal(t, old.Database)} {
				if !strings.Contains(text, "stop all instances of that release") {
					t.Errorf("%q gives no remedy", text)
				}
			}

			old.Kill() // its row stays, as in a dump
			harness.Start(t, harness.Options{Kind: kind, Database: old.Database, ReadyTimeout: time.Minute})
			harness.MustValue(bump())(t)
		})
	}
}
