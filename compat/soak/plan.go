// Package soak runs the whole product for a long time: real servers with a random choice of features, under a real
// kube-apiserver and direct clients, through a random stream of faults and operator actions (docs/testing.md).
package soak

import (
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"keelson/compat/harness"
)

const (
	mib       = 1 << 20
	container = 256 * mib
	// A tight volume has room for three WAL segments and a database file within its budget, but not for a copy of that.
	tightVolume = 640 * mib
)

// sanitized is whether the runner has set up a sanitizer's reports for the server.
var sanitized = os.Getenv("ASAN_OPTIONS")+os.Getenv("TSAN_OPTIONS") != ""

// The bounds on time. They tell a wait that ends from one that does not, and say nothing about speed.
var (
	recovery = scaled(time.Minute)      // from the end of a fault until every member serves
	endless  = 2 * recovery             // for one request, which may meet a fault
	watchLag = scaled(10 * time.Second) // from the response to a write until its event, on one member
	leaseTTL = scaled(25 * time.Second) // longer than any fault that may stop all renewals
)

func scaled(limit time.Duration) time.Duration {
	if sanitized {
		return 3 * limit
	}
	return limit
}

type backend struct {
	kind harness.Kind
	size int
}

// Consecutive seeds take these in turn.
var backends = []backend{{harness.Native, 3}, {harness.Postgres, 2}, {harness.Native, 1}, {harness.Native, 3},
	{harness.SQLite, 1}, {harness.Native, 3}, {harness.MySQL, 2}, {harness.Memory, 1}}

// plan is the backend and the features of one round.
type plan struct {
	backend
	tls, auth, encryption, backups, tinyCache, tightVolume, memoryLimit, quotas bool
	// The conditions of an ordinary machine.
	unevenSyncs, busyCores, membersApart bool
	// The environment of a native member.
	otherOwner, foreignReader, reservedBlocks, stateExisting bool
}

func newPlan(seed uint64) plan {
	random := rand.New(rand.NewPCG(seed, 0))
	percent := func(n int) bool { return random.IntN(100) < n }
	p := plan{backend: backends[seed%uint64(len(backends))]}
	p.tls = percent(70)
	p.auth = percent(70) && p.tls // kube-apiserver can only identify itself by a certificate
	p.encryption = percent(50) && p.durable()
	p.backups = percent(60)
	p.tinyCache = percent(60) && p.durable()
	p.tightVolume = percent(40) && (p.native() || p.kind == harness.SQLite)
	p.memoryLimit = percent(40) && p.durable()
	p.quotas = percent(80)
	p.unevenSyncs = percent(40) && p.localLog()
	p.busyCores = percent(20) && !sanitized
	p.membersApart = percent(40) && p.cluster()
	p.otherOwner = percent(25) && p.native()
	p.foreignReader = percent(25) && p.native()
	p.reservedBlocks = percent(40) && p.tightNative()
	p.stateExisting = percent(50) && p.native()
	return p
}

func (p plan) always() bool      { return true }
func (p plan) durable() bool     { return p.kind != harness.Memory }
func (p plan) native() bool      { return p.kind == harness.Native }
func (p plan) remote() bool      { return p.kind.Remote() }
func (p plan) cluster() bool     { return p.native() && p.size > 1 }
func (p plan) localLog() bool    { return p.durable() && !p.remote() }
func (p plan) tightNative() bool { return p.native() && p.tightVolume }

// fileIsShared says whether members must assume that another process reads their database file.
func (p plan) fileIsShared() bool { return p.otherOwner || p.foreignReader }

// reencrypts is false on a tight volume, because re-encryption waits for room for a copy of the data.
func (p plan) reencrypts() bool { return p.encryption && !p.tightVolume }

// ballastKeys gives most of the container, or of what the volume can hold, if there is such a limit.
func (p plan) ballastKeys() int {
	if p.tightNative() || p.memoryLimit && !sanitized {
		return 192 * mib / ballastValue
	}
	return 24 * mib / ballastValue
}

func (p plan) String() string {
	return fmt.Sprintf("%d × %s; TLS %t, auth %t, encryption %t, backups %t, tiny cache %t, tight volume %t, memory limit %t, quotas %t, "+
		"uneven syncs %t, busy cores %t, 2 ms apart %t, other owner %t, foreign reader %t, reserved blocks %t, state existing %t",
		p.size, p.kind, p.tls, p.auth, p.encryption, p.backups, p.tinyCache, p.tightVolume, p.memoryLimit, p.quotas,
		p.unevenSyncs, p.busyCores, p.membersApart, p.otherOwner, p.foreignReader, p.reservedBlocks, p.stateExisting)
}
