package failover

import (
	"errors"
	"os"
	"strings"
	"testing"

	"keelson/compat/harness"
)

const precaution = "bumped the revision as a precaution"

// restartAsPatroniDoes starts the server as a standby and promotes it, which begins a timeline.
func restartAsPatroniDoes(t *testing.T, server *harness.PostgresServer) {
	t.Helper()
	harness.Must(t, server.Demote())
	harness.Must(t, server.Promote())
}

func expectPrecaution(t *testing.T, instance *harness.Server, reason string) {
	t.Helper()
	harness.Must(t, instance.AwaitLog(precaution, harness.Timeout))
	harness.Must(t, harness.Expect(strings.Contains(instance.Log(), reason), "the log lacks %q\n%s", reason, instance.LogTail(3000)))
}

// Every new timeline was taken for a failover.
func TestOnlyACleanRestartBeginsATimelineWithoutABump(t *testing.T) {
	p := startPostgresPair(t)
	instance := p.start("a", p.primary.Port)
	put(t, instance, "value")
	// The crash changes the mark of the data directory, and the instance records the new one.
	p.primary.Kill()
	harness.Must(t, p.primary.Start())
	put(t, instance, "after a crash")
	// It removes its row over the connection of its heartbeats.
	harness.Await(t, "a heartbeat", func() bool {
		const recent = "SELECT bool_and(heartbeat > extract(epoch FROM pg_postmaster_start_time()) * 1000) FROM keelson.instances"
		return harness.MustValue(p.primary.Exec(p.database, recent))(t) == "t"
	})
	for range 2 {
		harness.Must(t, errors.Join(instance.Stop(), os.RemoveAll(instance.DataDir)))
		restartAsPatroniDoes(t, p.primary)
		harness.Must(t, instance.Start())
		expectValue(t, instance, "after a crash")
		expectNoBump(t, instance)
	}
	harness.Must(t, harness.Expect(!strings.Contains(instance.Log(), precaution), "the log reports a bump"))

	// This is how a rollback to a disk snapshot looks.
	harness.Must(t, instance.Stop())
	p.primary.Kill()
	restartAsPatroniDoes(t, p.primary)
	harness.Must(t, instance.Start())
	expectPrecaution(t, instance, "no instance was running")
}

// The standby looks like the primary after a clean stop of everything, but another instance has written since.
func TestAFailoverAfterACleanStopIsBumped(t *testing.T) {
	p := startPostgresPair(t)
	proxy := p.proxy()
	instance := p.start("a", proxy.Port)
	put(t, instance, "kept")
	harness.Must(t, instance.Stop())
	p.catchUp()
	harness.Must(t, p.standby.Stop())
	other := p.start("b", proxy.Port)
	put(t, other, "lost")
	harness.Must(t, errors.Join(other.Stop(), p.primary.Stop(), p.standby.Start(), p.standby.Promote()))
	proxy.Retarget(p.standby.Port)
	harness.Must(t, instance.Start())
	expectPrecaution(t, instance, "no instance was running")
}

// The former primary was shut down cleanly, and is the first to return. An instance without a position file must not reuse
// the revisions of its successor. It bumps them, or does not start if its URL has that successor.
func TestAFormerPrimaryIsBumpedAfterACleanRestart(t *testing.T) {
	for name, stopsFirst := range map[string]bool{"instances moved on": false, "the successor is silent": true} {
		t.Run(name, func(t *testing.T) {
			p := startPostgresPair(t)
			instance := p.start("a", p.primary.Port, p.standby.Port)
			put(t, instance, "old")
			ports := []int{p.primary.Port}
			if stopsFirst {
				harness.Must(t, instance.Stop())
				ports = append(ports, p.standby.Port)
			}
			harness.Must(t, errors.Join(p.primary.Stop(), p.standby.Promote()))
			if stopsFirst {
				harness.Must(t, instance.Start())
			}
			put(t, instance, "lost")
			harness.Must(t, errors.Join(instance.Stop(), p.standby.Stop(), p.primary.Start()))
			restartAsPatroniDoes(t, p.primary)
			if stopsFirst {
				expectRefusal(t, harness.PrepareForTest(t, harness.Options{Kind: harness.Postgres, Database: p.url(ports...)}), "may be a former primary")
				return
			}
			harness.Must(t, p.start("b", ports...).AwaitLog(precaution, harness.Timeout))
		})
	}
}

func TestAPrecautionNamesTheInstanceThatDidNotConfirm(t *testing.T) {
	p := startPostgresPair(t)
	present, absent := p.start("present", p.primary.Port, p.standby.Port), p.start("absent", p.primary.Port)
	put(t, absent, "value")
	p.promote()
	harness.Must(t, p.primary.Stop())
	expectPrecaution(t, present, "instance absent did not confirm")
	harness.Must(t, harness.Expect(!strings.Contains(present.Log(), "instance present"), "it names itself"))
}

// The instance waited for ever, and did not say what to do.
func TestARecreatedDatabaseNeedsARestart(t *testing.T) {
	p := startPostgresPair(t)
	instance := p.start("a", p.primary.Port)
	put(t, instance, "dropped")
	for _, statement := range []string{"DROP DATABASE " + p.database + " WITH (FORCE)", "CREATE DATABASE " + p.database + " OWNER keelson"} {
		harness.MustValue(p.primary.Exec("postgres", statement))(t)
	}
	harness.Must(t, instance.AwaitLog("recreated on purpose, restart this instance", harness.Timeout))
	harness.Must(t, instance.Stop())
	harness.StartAccepted(t, instance, "the server would start empty")
	harness.Must(t, harness.Expect(revision(t, instance) > bump, "the new store repeats the revisions of the old one"))
}
