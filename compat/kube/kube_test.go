package kube

import (
	"testing"

	"keelson/compat/harness"
)

// amount says how much a scenario does.
type amount struct {
	custom int // kinds of custom resources
	each   int // objects of each kind
	events int // events with a TTL
	kills  int
}

var full = amount{custom: 50, each: 40, events: 500, kills: 20}

// scenario does everything on one store: objects of all kinds, the API server restarted on the full
// store, and the store killed under load.
func scenario(t *testing.T, server release, short amount, options harness.Options) {
	of := short
	if harness.Proving() {
		of = full
	} else {
		t.Parallel() // half of the time it waits for leases to end
	}
	s := newSuite(t, server, of.custom, options)
	s.watchAll()
	s.namespaceLife()
	seeGone := s.mortalEvents(of.events)
	s.objects(of.each)
	s.settle()
	harness.Must(s.t, s.checkLists())
	harness.Must(s.t, s.api.restart(s.client))
	for _, k := range s.kinds {
		harness.Must(s.t, s.awaitKind(k))
		harness.Must(s.t, s.checkPages(k, of.each-(of.each+2)/3))
	}
	s.settle()
	seeGone()
	s.kills(of.kills)
	s.settle()
}

func TestPlaintext(t *testing.T) {
	scenario(t, newest, amount{custom: 5, each: 40, events: 60, kills: 3}, harness.Options{Kind: harness.Native})
	// The previous kube-apiserver reads everything by Range. Building it takes too long for the short form.
	if harness.Proving() {
		t.Run(older.tool, func(t *testing.T) {
			scenario(t, older, amount{custom: 1, each: 15, events: 10, kills: 1}, harness.Options{Kind: harness.Native})
		})
	}
}

func TestMain(m *testing.M) { harness.Main(m) }

// TestSQL does the same on the logs in SQL, which take turns in the short form.
func TestSQL(t *testing.T) {
	for _, kind := range harness.Turn(t, harness.Seed(t), harness.SQLBackends...) {
		t.Run(string(kind), func(t *testing.T) {
			scenario(t, newest, amount{custom: 1, each: 15, events: 10, kills: 1}, harness.Options{Kind: kind})
		})
	}
}

// TestTLS does the same over TLS with client certificates.
//
//keelson:ci kube-apiserver
func TestTLS(t *testing.T) {
	files := harness.MutualTLS(t)
	scenario(t, newest, amount{custom: 1, each: 15, events: 10, kills: 1}, harness.Options{Kind: harness.Native, TLS: files})
}
