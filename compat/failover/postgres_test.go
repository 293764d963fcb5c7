package failover

import (
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

// postgresPair is a primary and its standby, without a manager.
type postgresPair struct {
	t                *testing.T
	primary, standby *harness.PostgresServer
	database         string
}

func startPostgresPair(t *testing.T) *postgresPair {
	t.Parallel()
	p := &postgresPair{t: t, primary: harness.StartPostgres(t)}
	p.database = harness.DatabaseOf(harness.MustValue(p.primary.CreateDatabase())(t))
	p.standby = harness.MustValue(p.primary.Standby())(t)
	t.Cleanup(p.standby.Remove)
	return p
}

func (p *postgresPair) url(ports ...int) string {
	var hosts []string
	for _, port := range ports {
		hosts = append(hosts, fmt.Sprint("127.0.0.1:", port))
	}
	return strings.Replace(p.primary.URLVia(ports[0], p.database), hosts[0], strings.Join(hosts, ","), 1)
}

func (p *postgresPair) start(name string, ports ...int) *harness.Server {
	return harness.Start(p.t, harness.Options{Kind: harness.Postgres, Name: name, Database: p.url(ports...)})
}

func (p *postgresPair) proxy() *harness.Proxy {
	proxy := harness.MustValue(p.primary.NewProxy())(p.t)
	p.t.Cleanup(proxy.Close)
	return proxy
}

// promote gives the standby all that the primary has so far, and then makes it a primary too.
func (p *postgresPair) promote() {
	p.catchUp()
	harness.Must(p.t, p.standby.Promote())
}

func (p *postgresPair) catchUp() {
	position := harness.MustValue(p.primary.Exec("postgres", "SELECT pg_current_wal_flush_lsn()"))(p.t)
	harness.Await(p.t, "the standby catches up", func() bool {
		return harness.MustValue(p.standby.Exec("postgres", "SELECT pg_last_wal_replay_lsn() >= '"+position+"'"))(p.t) == "t"
	})
}

func awaitUnready(t *testing.T, instance *harness.Server) {
	t.Helper()
	harness.Await(t, instance.Name+" is not ready", func() bool {
		response := harness.MustValue(http.Get(instance.ClientURL + "/readyz"))(t)
		defer response.Body.Close()
		return response.StatusCode == http.StatusServiceUnavailable
	})
}

func expectNoBump(t *testing.T, instance *harness.Server) {
	t.Helper()
	harness.Must(t, harness.Expect(revision(t, instance) < bump, "the revision was bumped\n%s", instance.LogTail(3000)))
}

// One second without the primary moved all instances to a copy that had been promoted for a drill.
func TestABriefOutageMovesNobodyToADrill(t *testing.T) {
	p := startPostgresPair(t)
	proxy := p.proxy()
	instance := p.start("a", proxy.Port, p.standby.Port)
	p.promote()
	put(t, instance, "after the promotion")
	proxy.Refuse(true)
	proxy.Cut()
	harness.Must(t, instance.AwaitLog("may lack acknowledged writes", harness.Timeout))
	proxy.Refuse(false)
	expectValue(t, instance, "after the promotion")
	expectNoBump(t, instance)
}

func TestAStartBesideAFormerPrimaryNeedsTheOperator(t *testing.T) {
	p := startPostgresPair(t)
	instance := p.start("a", p.primary.Port, p.standby.Port)
	put(t, instance, "old")
	p.promote()
	harness.Must(t, p.primary.Stop())
	put(t, instance, "new")
	expectNoBump(t, instance)
	harness.Must(t, errors.Join(instance.Stop(), p.standby.Stop(), p.primary.Start()))
	expectRefusal(t, instance, "is a former primary", "keelson bump-revision")

	harness.MustValue(exec.Command(instance.Binary, "bump-revision", "--backend-url="+p.url(p.primary.Port)).Output())(t)
	harness.Must(t, instance.Start())
	expectValue(t, instance, "old")
	harness.Must(t, harness.Expect(revision(t, instance)/bump == 1, "there was not exactly one bump"))
}

// The address already leads to the other server, while the instance's connections still reach the old primary.
func TestAWorkingPrimaryIsNotAbandonedBehindOneAddress(t *testing.T) {
	p := startPostgresPair(t)
	proxy := p.proxy()
	old := p.start("old", proxy.Port)
	p.promote()
	put(t, old, "only on the old primary")
	proxy.Retarget(p.standby.Port)
	put(t, p.start("new", proxy.Port), "on the new primary")
	harness.Must(t, old.AwaitLog("has taken over without writes that the database server in use has", harness.Timeout))
	awaitUnready(t, old)
	harness.Must(t, p.primary.Stop())
	expectValue(t, old, "on the new primary")
}

// The first proxy drains: it keeps its connections, and takes no new ones. The second address became a rival.
func TestAServerIsNotItsOwnRival(t *testing.T) {
	p := startPostgresPair(t)
	first, second := p.proxy(), p.proxy()
	second.Refuse(true)
	creator := p.start("creator", first.Port)
	instance := p.start("a", first.Port, second.Port)
	harness.Must(t, creator.Stop())
	second.Refuse(false)
	first.Refuse(true)
	// Each survey, every 5 s, brings a session. The fifth comes after the grace period.
	sessions := func() int {
		text := harness.MustValue(p.primary.Exec("postgres", "SELECT sessions FROM pg_stat_database WHERE datname = '"+p.database+"'"))(t)
		return harness.MustValue(strconv.Atoi(text))(t)
	}
	put(t, instance, "before")
	before := sessions() + 4 // its own four may not be counted yet
	harness.Await(t, "five surveys have run", func() bool { time.Sleep(time.Second); return sessions() >= before+5 })
	first.Cut()
	put(t, instance, "after")
	expectNoBump(t, instance)
}

func TestASwitchoverFromAReadOnlyPrimary(t *testing.T) {
	p := startPostgresPair(t)
	// libpq alone would take a standby for unreachable, so that no store could be created.
	url := p.url(p.standby.Port, p.primary.Port) + "&target_session_attrs=read-write"
	instance := harness.Start(t, harness.Options{Kind: harness.Postgres, Database: url})
	put(t, instance, "before")
	harness.MustValue(p.primary.Exec("postgres", "ALTER SYSTEM SET default_transaction_read_only = on"))(t)
	harness.MustValue(p.primary.Exec("postgres", "SELECT pg_reload_conf()"))(t)
	p.promote()
	put(t, instance, "after")
	expectNoBump(t, instance)
}
