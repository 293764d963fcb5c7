package failover

import (
	"os/exec"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// copies are independent, writable servers that all have the database. A dump stands in for replication.
type copies struct {
	t        *testing.T
	servers  []*harness.MySQLServer
	database string
}

func startCopies(t *testing.T, count int) *copies {
	t.Parallel()
	c := &copies{t: t}
	for range count {
		server := harness.StartMySQL(t)
		c.servers = append(c.servers, server)
		c.database = harness.DatabaseOf(harness.MustValue(server.CreateDatabase())(t))
	}
	return c
}

func (c *copies) url(servers ...int) string {
	var ports []int
	for _, i := range servers {
		ports = append(ports, c.servers[i].Port)
	}
	return harness.MySQLURL(c.database, ports...)
}

func (c *copies) options(servers ...int) harness.Options {
	return harness.Options{Kind: harness.MySQL, Database: c.url(servers...)}
}

func (c *copies) copy(from, to int) {
	harness.MustValue(c.servers[to].Exec(c.database, harness.MustValue(c.servers[from].Dump(c.database, ""))(c.t)))(c.t)
}

// write puts a value through an instance that knows only that server.
func (c *copies) write(server int, value string) {
	instance := harness.Start(c.t, c.options(server))
	put(c.t, instance, value)
	harness.Must(c.t, instance.Stop())
}

func (c *copies) command(arguments ...string) (string, error) {
	out, err := exec.Command(harness.MustValue(harness.KeelsonBinary())(c.t), arguments...).CombinedOutput()
	return string(out), err
}

// After two failovers, the first primary is the only server that its own record names.
func TestAFormerPrimaryLosesToANewerCopy(t *testing.T) {
	c := startCopies(t, 3)
	c.write(0, "old")
	c.copy(0, 1)
	c.write(1, "new")
	c.copy(1, 2)
	expectValue(t, harness.Start(t, c.options(0, 2)), "new")
}

// The later of two takeovers won, by the clocks of the two servers.
func TestTheOperatorDecidesBetweenTwoTakeovers(t *testing.T) {
	c := startCopies(t, 3)
	c.write(0, "old")
	c.copy(0, 1)
	c.copy(0, 2)
	c.write(1, "earlier")
	c.write(2, "later")
	instance := harness.PrepareForTest(t, c.options(2, 1))
	expectRefusal(t, instance, "each taken over without the other", "keelson bump-revision")
	harness.MustValue(c.command("bump-revision", "--backend-url="+c.url(1)))(t)
	harness.Must(t, instance.Start())
	expectValue(t, instance, "earlier")
}

func TestOnlyAnOperatorFallsBackToAFormerPrimary(t *testing.T) {
	c := startCopies(t, 2)
	c.write(0, "old")
	c.copy(0, 1)
	c.write(1, "new")
	instance := harness.Start(t, c.options(0, 1))
	harness.Await(t, "doctor reports the second primary", func() bool {
		out, err := c.command("doctor", "--endpoints="+instance.ClientURL)
		return err != nil && strings.Contains(out, "Another database server also accepts writes")
	})

	c.servers[1].Kill()
	harness.Must(t, instance.AwaitLog("a former primary", harness.Timeout))
	harness.Must(t, c.servers[1].Start())
	expectValue(t, instance, "new")

	before := revision(t, instance)
	c.servers[1].Kill()
	harness.MustValue(c.command("bump-revision", "--backend-url="+c.url(0)))(t)
	expectValue(t, instance, "old")
	harness.Must(t, harness.Expect(revision(t, instance) > before, "the revision went back"))
}

// An instance without a position file, as in a new pod, served a former primary at once while the current one was down.
func TestANewInstanceBesideASilentServer(t *testing.T) {
	c := startCopies(t, 2)
	killed := harness.Start(t, c.options(0))
	put(t, killed, "old")
	c.copy(0, 1)
	killed.Kill() // its heartbeat stays on the former primary, as that of an instance that has moved on
	c.write(1, "new")
	c.servers[1].Kill()
	pod := harness.PrepareForTest(t, c.options(0, 1))
	expectRefusal(t, pod, "may be a former primary")
	out, err := c.command("migrate", "--from="+c.url(0, 1), "--to=snapshot:"+t.TempDir()+"/copy")
	harness.Must(t, harness.Expect(err != nil && strings.Contains(out, "may be a former primary"), "migrate: %v: %s", err, out))

	harness.Must(t, c.servers[1].Start())
	harness.Must(t, pod.Start())
	c.servers[0].Kill()
	expectValue(t, harness.Start(t, c.options(0, 1)), "new")
}

func TestSubcommandsChooseTheServerAsInstancesDo(t *testing.T) {
	c := startCopies(t, 3) // the third stays empty
	c.write(0, "old")
	c.copy(0, 1)
	c.write(1, "new")
	for _, url := range []string{c.url(0, 1), c.url(2, 1)} {
		copied := harness.Options{Kind: harness.SQLite, Dir: t.TempDir()}
		file := "sqlite:" + copied.Dir + "/data/keelson.sqlite"
		harness.MustValue(c.command("migrate", "--from="+url, "--to="+file))(t)
		instance := harness.Start(t, copied)
		expectValue(t, instance, "new")
		harness.Must(t, instance.Stop())
		if out, err := c.command("migrate", "--from="+file, "--to="+url); err == nil {
			t.Errorf("a second store was created: %s", out)
		}
	}
}

func TestNoStoreIsCreatedWhileAServerIsUnreachable(t *testing.T) {
	c := startCopies(t, 2)
	c.write(1, "real")
	c.servers[1].Kill()
	instance := harness.PrepareForTest(t, c.options(0, 1))
	expectRefusal(t, instance, "omit it from the URL once")
	harness.Must(t, c.servers[1].Start())
	harness.Must(t, instance.Start())
	expectValue(t, instance, "real")

	c.write(0, "in another store")
	harness.Must(t, instance.AwaitLog("with another cluster ID", harness.Timeout))
	harness.Must(t, instance.Stop())
	expectRefusal(t, instance, "hold different stores")
}

// It gives the tables a new creation time, as a restore from a dump does.
func TestOptimizeTableCausesNoBump(t *testing.T) {
	c := startCopies(t, 1)
	optimize := func() {
		harness.MustValue(c.servers[0].Exec(c.database, "DO SLEEP(1); OPTIMIZE TABLE keelson_identity"))(t)
	}
	first, second := harness.Start(t, c.options(0)), harness.Start(t, c.options(0))
	optimize()
	harness.Must(t, second.Restart())
	harness.Must(t, first.Stop())
	optimize()
	harness.Must(t, second.Restart())
	expectNoBump(t, second)
}
