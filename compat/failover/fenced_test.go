package failover

import (
	"testing"

	"keelson/compat/harness"
)

// An instance went on reading from its fenced server while a peer wrote to the new primary. These instances start on the
// read-only server, so they have no heartbeat, and the peer does not wait for them.
func TestNoReadIsServedFromAFencedPrimaryAfterATakeover(t *testing.T) {
	p := startPostgresPair(t)
	peer := p.start("peer", p.primary.Port, p.standby.Port)
	put(t, peer, "old")
	setReadOnly(t, p.primary, "on")
	toStandby, address := p.proxy(), p.proxy()
	toStandby.Retarget(p.standby.Port)
	cutOff, behindOneAddress := p.start("cut-off", p.primary.Port, toStandby.Port), p.start("one-address", address.Port)
	expectValue(t, cutOff, "old")
	expectValue(t, behindOneAddress, "old")

	toStandby.Refuse(true)
	address.Retarget(p.standby.Port) // its connections stay with the fenced server
	p.promote()
	put(t, peer, "new")
	expectValue(t, behindOneAddress, "new")
	harness.Must(t, harness.Expect(read(t, cutOff) == "", "a read was served without an answer from the new primary"))
	toStandby.Refuse(false)
	expectValue(t, cutOff, "new")
}
