package lab

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

// The watches that record the history for the checker need every event, so watch faults select another caller.
var everyFault = map[string]string{
	"delay":       "prefix: r/, duration: 'exponential(5ms)', probability: 0.2",
	"fail-before": "prefix: r/, probability: 0.05",
	"fail-after":  "prefix: r/, probability: 0.05",
	"hold-watch":  "caller: victim, duration: 'uniform(0s, 30ms)', probability: 0.2",
	"end-watch":   "caller: victim, probability: 0.05",
	"compact":     "caller: victim, probability: 0.01",
}

// victim follows all keys as an informer does. Every revision changes a key, so its revisions must be consecutive
// from one list to the next.
type victim struct {
	client   *clientv3.Client
	lock     sync.Mutex
	revision int64
	keys     map[string]int64 // with their revisions
	relists  int
	err      error
}

func (v *victim) run(ctx context.Context) {
	for ctx.Err() == nil {
		list, err := v.client.Get(ctx, "", clientv3.WithPrefix())
		if err != nil {
			continue
		}
		v.lock.Lock()
		v.revision, v.keys = list.Header.Revision, revisionsOf(list)
		v.relists++
		v.lock.Unlock()
		for response := range v.client.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(list.Header.Revision+1)) {
			v.apply(response)
		}
	}
}

func revisionsOf(list *clientv3.GetResponse) map[string]int64 {
	keys := map[string]int64{}
	for _, kv := range list.Kvs {
		keys[string(kv.Key)] = kv.ModRevision
	}
	return keys
}

func (v *victim) apply(response clientv3.WatchResponse) {
	v.lock.Lock()
	defer v.lock.Unlock()
	if err := response.Err(); err != nil && !errors.Is(err, rpctypes.ErrCompacted) && !errors.Is(err, context.Canceled) {
		v.err = errors.Join(v.err, err)
	}
	seen := map[string]bool{} // in the current revision
	for i, event := range response.Events {
		key, revision := string(event.Kv.Key), event.Kv.ModRevision
		if revision == v.revision+1 {
			clear(seen)
		} else if continues := i > 0 && revision == v.revision; !continues || seen[key] {
			v.err = errors.Join(v.err, fmt.Errorf("%s at revision %d follows revision %d", key, revision, v.revision))
		}
		v.revision, v.keys[key], seen[key] = revision, revision, true
		if event.Type == clientv3.EventTypeDelete {
			delete(v.keys, key)
		}
	}
}

// check waits until the victim has the keys of the store.
func (v *victim) check(t *testing.T) {
	harness.Retry(t, func(ctx context.Context) error {
		list, err := v.client.Get(ctx, "", clientv3.WithPrefix())
		if err != nil {
			return err
		}
		v.lock.Lock()
		defer v.lock.Unlock()
		same := fmt.Sprint(v.keys) == fmt.Sprint(revisionsOf(list))
		return errors.Join(harness.Permanent(v.err), harness.Expect(same, "the watch has other keys than the store, at revision %d", v.revision))
	})
}

// startLabs starts three members of the native backend, or one server of another. They share a rule file.
func startLabs(t *testing.T, kind harness.Kind) (labs []lab) {
	options, file := labOptions(t, harness.Options{Kind: kind, TLS: harness.MutualTLS(t)})
	if kind != harness.Native {
		return []lab{{harness.Start(t, options), t, file}}
	}
	for _, member := range harness.StartCluster(t, options, 3) {
		labs = append(labs, lab{member, t, file})
	}
	return labs
}

func startVictim(t *testing.T, server lab) *victim {
	files := harness.MustValue(server.TLS.ForUser("victim"))(t)
	v := &victim{client: harness.Connect(t, &harness.Server{Options: harness.Options{TLS: files}, ClientURL: server.ClientURL})}
	harness.NewWorkers(t).Go(v.run)
	return v
}

func TestHistoryStaysLinearizableUnderEveryFault(t *testing.T) {
	seed, rounds := harness.Seed(t), 2
	if harness.Proving() {
		rounds = 30
	}
	var rules []string
	for action, fields := range everyFault {
		rules = append(rules, fmt.Sprintf("name: %[1]s, action: %[1]s, %s", action, fields))
	}
	for _, kind := range harness.Backends {
		t.Run(string(kind), func(t *testing.T) {
			labs := startLabs(t, kind)
			trial := linear.NewTrial(t, rand.New(rand.NewPCG(seed, 0)))
			trial.Share("compact_rev_key")
			var victims []*victim
			for i, server := range labs {
				trial.Join(linear.Dial(t, i, server.Server))
				victims = append(victims, startVictim(t, server))
			}
			for range rounds {
				harness.Must(t, trial.Round(func() error {
					labs[0].use(rules...)
					awaitEveryFault(t, labs[0])
					labs[0].use()
					time.Sleep(300 * time.Millisecond) // for the other members' rules, and for what is held
					return nil
				}))
			}
			for _, v := range victims {
				v.check(t)
			}
			t.Logf("%+v", trial.Tally())
		})
	}
}

func awaitEveryFault(t *testing.T, server lab) {
	for action := range everyFault {
		before := server.faults(action, action)
		harness.Await(t, "a fault of the action "+action, func() bool { return server.faults(action, action) > before })
	}
}
