package main

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	leasePrefix   = "/registry/leases/kube-node-lease/"
	leaseBytes    = 600 // about a Lease with its owner reference and managed fields
	renewInterval = 10 * time.Second
	podUpdates    = 3 // binding, running, terminating
	listInterval  = 10 * time.Second
	queueLimit    = time.Second

	renewals    = "renewals"
	podChurn    = "pod lifecycles"
	podLists    = "lists"
	compactions = "compactions"
)

// kubernetes describes a cluster by what it asks of its store.
type kubernetes struct {
	nodes    int
	duration time.Duration
}

func (k kubernetes) renewalRate() float64 { return float64(k.nodes) / renewInterval.Seconds() }
func (k kubernetes) podRate() float64     { return float64(k.nodes) / 1000 }
func (k kubernetes) pods() int            { return k.nodes / 5 }

// compactionInterval is kube-apiserver's five minutes, or less so that a run has three compactions.
func (k kubernetes) compactionInterval() time.Duration { return min(5*time.Minute, k.duration/4) }

// apiServers makes the requests of the cluster's kube-apiservers.
type apiServers struct {
	kubernetes
	t      *target
	leases []atomic.Int64 // mod revision of each node's lease
	puts   atomic.Int64   // acknowledged
	// Of the last compaction request: the version of its key, and the revision for the next one.
	compactVersion, compactRevision int64
}

func leaseKey(node int) string { return fmt.Sprintf("%snode-%07d", leasePrefix, node) }

// populate writes the leases and the long-running pods.
func (k kubernetes) populate(t *target) (*apiServers, error) {
	revisions, err := t.putAll(k.nodes, leaseBytes, func(node int) (string, string) {
		return leaseKey(node), randomValue(leaseKey(node), leaseBytes)
	})
	if err != nil {
		return nil, err
	}
	a := &apiServers{kubernetes: k, t: t, leases: make([]atomic.Int64, k.nodes)}
	for node, revision := range revisions {
		a.leases[node].Store(revision)
	}
	if err := t.loadFast(writePrefix, k.pods()); err != nil {
		return nil, err
	}
	_, err = awaitIdle(t.pids())
	return a, err
}

// loops allows 1,000 renewals and 100 pod writes in flight, of the order of three kube-apiservers' default limits.
func (a *apiServers) loops() []namedLoop {
	every := func(rate float64) time.Duration { return time.Duration(float64(time.Second) / rate) }
	return []namedLoop{
		{renewals, openLoop{every: every(a.renewalRate()), duration: a.duration, workers: 1000, patience: queueLimit}, a.renew},
		{podChurn, openLoop{every: every(a.podRate()), duration: a.duration, workers: 100, patience: queueLimit}, a.podLifecycle},
		{podLists, openLoop{every: listInterval, duration: a.duration, workers: 2, patience: queueLimit}, a.listPods},
		{compactions, openLoop{every: a.compactionInterval(), duration: a.duration, workers: 1, patience: a.compactionInterval()}, a.compact},
	}
}

func (a *apiServers) renew(ctx context.Context, i int) error {
	// Nodes do not renew in the order of their names. A prime factor above any node count permutes them.
	node := int(int64(i%a.nodes) * 2147483647 % int64(a.nodes))
	revision, err := a.t.update(ctx, i, leaseKey(node), a.leases[node].Load(), leaseBytes)
	if err == nil {
		a.leases[node].Store(revision)
		a.puts.Add(1)
	}
	return err
}

// podLifecycle creates a pod among the long-running ones, updates it, and deletes it.
func (a *apiServers) podLifecycle(ctx context.Context, i int) error {
	key := objectKey(writePrefix, a.pods()+i)
	var revision int64
	for range 1 + podUpdates {
		var err error
		if revision, err = a.t.update(ctx, i, key, revision, len(a.t.value)); err != nil {
			return err
		}
		a.puts.Add(1)
	}
	response, err := a.t.client(i).Txn(ctx).
		If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
		Then(clientv3.OpDelete(key)).
		Else(clientv3.OpGet(key)).Commit()
	if err == nil && !response.Succeeded {
		err = fmt.Errorf("conflict on %s", key)
	}
	return err
}

func (a *apiServers) listPods(ctx context.Context, i int) error {
	found, err := a.t.list(ctx, i, writePrefix)
	if err == nil && found < a.pods() {
		err = fmt.Errorf("listed %d pods, but %d are never deleted", found, a.pods())
	}
	return err
}

// compact follows kube-apiserver's compactor: it claims the turn by a transaction on a key, and compacts to the
// revision of its previous turn. Calls must not overlap.
func (a *apiServers) compact(ctx context.Context, i int) error {
	const key = "compact_rev_key"
	revision := a.compactRevision
	response, err := a.t.client(i).Txn(ctx).
		If(clientv3.Compare(clientv3.Version(key), "=", a.compactVersion)).
		Then(clientv3.OpPut(key, strconv.FormatInt(revision, 10))).
		Else(clientv3.OpGet(key)).Commit()
	if err != nil {
		return err
	}
	a.compactRevision = response.Header.Revision
	a.compactVersion++
	if !response.Succeeded { // an earlier attempt failed, but was committed
		for _, current := range response.Responses[0].GetResponseRange().GetKvs() {
			a.compactVersion = current.Version
		}
	}
	if revision > 0 {
		_, err = a.t.client(i).Compact(ctx, revision)
	}
	return err
}
