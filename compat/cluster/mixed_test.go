package cluster

import (
	"fmt"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// longAbsence is more entries than a leader keeps for its followers.
const longAbsence = 6000

// TestMixed has one or two of Keelson's members among three. Each leads, and sends its snapshot to a follower of the
// other kind that has missed what the log no longer has.
func TestMixed(t *testing.T) {
	t.Parallel()
	for name, kinds := range map[string][]harness.Kind{"one of three": oneKeelson, "two of three": twoKeelson} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newMixedFleet(t, kinds, "--snapshot-count=300", "--snapshot-catchup-entries=100")
			l := startLoad(t, f.endpoints())
			for _, leader := range f.members {
				late := f.members[0]
				if late.Kind == leader.Kind {
					late = f.others(late)[0]
				}
				f.catchUp(l, leader, late)
				l.progress()
				l.whileNotCompacting(f.sameHash)
				t.Logf("%s led and sent its snapshot to %s, revision %d", leader.Name, late.Name, l.newest.Load())
			}
			l.finish()
		})
	}
}

// catchUp has a member miss what the leader's log no longer has. On a starved machine another one may lead when
// it comes back: then it is done again.
func (f *fleet) catchUp(l *load, leader, late *member) {
	f.t.Helper()
	var err error
	for range 5 {
		f.lead(leader)
		harness.Must(f.t, late.Stop())
		l.flood(longAbsence)
		harness.Must(f.t, late.Start())
		l.progress()
		if err = late.gotSnapshot(leader); err == nil {
			return
		}
	}
	f.t.Fatal(err)
}

// gotSnapshot tells whether one of this leader's has come since the member was started.
func (m *member) gotSnapshot(leader *member) error {
	page, err := m.Metrics()
	if err != nil {
		return err
	}
	counted := fmt.Sprintf("etcd_network_snapshot_receive_success{From=\"%x\"} ", leader.id)
	_, count, found := strings.Cut(page, counted)
	if !found || strings.HasPrefix(count, "0") {
		return fmt.Errorf("%s came back without a snapshot of %s", m.Name, leader.Name)
	}
	return nil
}
