package sql

import (
	"strings"
	"testing"

	"keelson/compat/harness"
)

// With a lagging standby, starts failed with "relation does not exist".
func TestPgpoolIsRefusedWhileItBalancesReads(t *testing.T) {
	t.Parallel()
	primary := harness.StartPostgres(t)
	database := harness.DatabaseOf(harness.MustValue(primary.CreateDatabase())(t))
	standby := harness.MustValue(primary.Standby())(t)
	t.Cleanup(standby.Remove)
	text := refusal(t, primary.URLVia(harness.StartPgpool(t, primary, standby, true), database))
	harness.Must(t, harness.Expect(strings.Contains(text, "load_balance_mode"), "the refusal is %q", text))

	one := on(t, primary, primary.URLVia(harness.StartPgpool(t, primary, standby, false), database), harness.Options{}).instances[0]
	harness.Must(t, one.writeAndRead(t))
}
