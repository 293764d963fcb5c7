package failover

import (
	"context"
	"errors"
	"os/exec"
	"strings"
	"testing"
	"time"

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
	client := harness.MustValue(instance.Client())(c.t)
	harness.MustValue(client.Put(c.t.Context(), "key", value))(c.t)
	harness.Must(c.t, errors.Join(client.Close(), instance.Stop()))
}

// read gives "" if the key is missing or the read fails.
func (c *copies) read(instance *harness.Server) string {
	client := harness.MustValue(instance.Client())(c.t)
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
	defer cancel()
	response, err := client.Get(ctx, "key")
	if err != nil || len(response.Kvs) == 0 {
		return ""
	}
	return string(response.Kvs[0].Value)
}

// expect fails if the first value that the instance serves is another.
func (c *copies) expect(instance *harness.Server, wanted string) {
	c.t.Helper()
	var found string
	harness.Await(c.t, "the key can be read", func() bool { found = c.read(instance); return found != "" })
	harness.Must(c.t, harness.Expect(found == wanted, "the value is %q instead of %q", found, wanted))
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
	c.expect(harness.Start(t, c.options(0, 2)), "new")
}

func TestTheLaterOfTwoTakeoversWins(t *testing.T) {
	c := startCopies(t, 3)
	c.write(0, "old")
	c.copy(0, 1)
	c.copy(0, 2)
	c.write(1, "earlier")
	c.write(2, "later")
	for _, options := range []harness.Options{c.options(1, 2), c.options(2, 1)} {
		instance := harness.Start(t, options)
		c.expect(instance, "later")
		harness.Must(t, instance.Stop())
	}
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
	c.expect(instance, "new")

	before := revision(t, instance)
	c.servers[1].Kill()
	harness.MustValue(c.command("bump-revision", "--backend-url="+c.url(0, 1)))(t)
	c.expect(instance, "old")
	harness.Must(t, harness.Expect(revision(t, instance) > before, "the revision went back"))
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
		c.expect(instance, "new")
		harness.Must(t, instance.Stop())
		if out, err := c.command("migrate", "--from="+file, "--to="+url); err == nil {
			t.Errorf("a second store was created: %s", out)
		}
	}
}

func TestAStoreThatWasCreatedBesideAnUnreachableOneIsReported(t *testing.T) {
	c := startCopies(t, 2)
	c.write(1, "real")
	c.servers[1].Kill()
	instance := harness.Start(t, c.options(0, 1))
	harness.Must(t, instance.AwaitLog("some database servers are unreachable", harness.Timeout))
	harness.Must(t, c.servers[1].Start())
	harness.Must(t, instance.AwaitLog("with another cluster ID", harness.Timeout))
	err := instance.Restart()
	harness.Must(t, harness.Expect(err != nil && strings.Contains(err.Error(), "hold different stores"), "the start: %v", err))
}
