package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	tenantCount = 20
	// Of each tenant that does not flood.
	tenantRate, tenantObjects = 20, 50

	quietPhase, floodPhase  = "quiet", "flood"
	floodWrites, floodLists = "flood writes", "flood lists"
)

var tenantGoals = []goal{
	{quietPhase, "without the flood: p50 ms", p50Of, noGoal},
	{quietPhase, "without the flood: p99 ms", p99Of, noGoal},
	{floodPhase, "beside the flood: p50 ms", p50Of, noGoal},
	{floodPhase, "beside the flood: p99 ms", p99Of, atMost(.5)},
	{floodPhase, "beside the flood: max ms", worstOf, noGoal},
	{"slowdown", "p99 beside the flood, as a multiple of that without", p99Of, noGoal},
	{floodPhase, "served beside the flood: % of offered", shareOf, bound{Limit: 100, AtLeast: true, Absolute: true}},
	{floodWrites, "writes of the flood: per second", rateOf, atLeast(1)},
	{floodLists, "lists of the flood: per second", rateOf, noGoal},
}

func tenantName(tenant int) string   { return fmt.Sprintf("tenant-%02d", tenant) }
func tenantPrefix(tenant int) string { return "/" + tenantName(tenant) + "/pods/" }

// tenants measures what one tenant's flood does to the latency of the others. No quota is set.
func tenants() (bool, error) {
	r := newRunner(scaleContenders(), nil, tenantGoals)
	r.shape = productionShape()
	r.heed(sizes{rounds: 3, listed: 5_000}, sizes{rounds: 1, listed: 1_000})
	length := choose(*duration, 20*time.Second, 4*time.Second)
	if err := r.oneAtATime(func(t *target) error { return r.tenantsRound(t, length) }); err != nil {
		return false, err
	}
	r.note("%d tenants each offer %d requests per second, updates and gets in turn, for %s without the flood and then "+
		"from its start.", tenantCount-1, tenantRate, length)
	r.note("The flood is another process, with %d writers, and %d callers that list %s objects without pages.",
		callers, listCallers, count(r.size.listed))
	return r.table("tenants", fmt.Sprintf("%d tenants, of which one floods; %s", tenantCount, r.shape)).publish()
}

func (r *runner) tenantsRound(t *target, length time.Duration) error {
	const others = tenantCount - 1
	flood, err := newFlood(t, others, r.size.listed)
	if err != nil {
		return err
	}
	for tenant := range others {
		if err := t.loadFast(tenantPrefix(tenant), tenantObjects); err != nil {
			return err
		}
	}
	t.disconnect()
	for tenant := range others {
		access, err := accessOf(t, tenant)
		var client *clientv3.Client
		if err == nil {
			client, err = access.connect()
		}
		if err != nil {
			return err
		}
		t.clients = append(t.clients, client)
	}
	offer := func(length time.Duration) loopResult {
		loop := openLoop{every: time.Second / (others * tenantRate), duration: length, workers: 200, patience: queueLimit}
		return loop.run(time.Now(), func(ctx context.Context, i int) error {
			tenant, turn := i%others, i/others
			if object := turn / 2 % tenantObjects; i%2 == 0 {
				return t.swap(ctx, tenant, tenantPrefix(tenant), object)
			}
			_, err := t.client(tenant).Get(ctx, objectKey(tenantPrefix(tenant), turn%tenantObjects))
			return err
		})
	}
	offer(time.Second) // completes the TLS handshakes
	if _, err := awaitIdle(t.pids()); err != nil {
		return err
	}
	quiet := offer(length)
	var flooded loopResult
	achieved, err := flood.beside(func() { flooded = offer(length) })
	if err := errors.Join(err, quiet.firstError); err != nil {
		return err
	}
	if flooded.failed > 0 {
		r.note("%s: %d requests failed beside the flood, the first with: %v", t.name, flooded.failed, flooded.firstError)
	}
	before, after := quiet.sample(), flooded.sample()
	before.seconds, after.seconds = length.Seconds(), length.Seconds()
	r.add(quietPhase, t.name, before)
	r.add(floodPhase, t.name, after)
	r.keep("slowdown", t.name, sample{p99: after.p99 / before.p99})
	r.keep(floodWrites, t.name, sample{ops: float64(achieved.Writes), seconds: length.Seconds()})
	r.keep(floodLists, t.name, sample{ops: float64(achieved.Lists), seconds: length.Seconds()})
	return nil
}
