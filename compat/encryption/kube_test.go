package encryption

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"keelson/compat/harness"
)

// follow counts the events of a watch on secrets until its end.
func follow(ctx context.Context, watch io.ReadCloser, events *atomic.Int64) error {
	defer watch.Close()
	lines := bufio.NewScanner(watch)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		if strings.Contains(lines.Text(), `"ERROR"`) {
			return fmt.Errorf("the watch ends: %s", lines.Text())
		}
		events.Add(1)
	}
	return ctx.Err()
}

// secretsUnderLoad creates, reads and patches until it is told to end; it gives the number of writes.
func (a *apiServer) secretsUnderLoad(ctx context.Context) *atomic.Int64 {
	var group sync.WaitGroup
	writes := &atomic.Int64{}
	for worker := range 4 {
		group.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				name := fmt.Sprintf("s-%d-%d", worker, n)
				path := "/api/v1/namespaces/default/secrets"
				body := fmt.Sprintf(`{"metadata":{"name":%q},"stringData":{"password":%q}}`, name, canary+name)
				err := a.ask("POST", path, body)
				if err == nil {
					err = a.ask("GET", path+"/"+name, "")
				}
				if err == nil {
					err = a.ask("PATCH", path+"/"+name, `{"stringData":{"more":"`+canary+`2"}}`)
				}
				if err != nil {
					a.t.Errorf("under load: %v", err)
					return
				}
				writes.Add(2)
			}
		})
	}
	a.t.Cleanup(group.Wait)
	return writes
}

// A real kube-apiserver works on secrets while their key is exchanged and all of them are sealed anew: no request
// fails, the watch misses nothing, and the old key is not needed again.
func TestAnAPIServerWorksThroughARotation(t *testing.T) {
	for _, kind := range harness.Turn(t, harness.Seed(t), harness.DurableBackends...) {
		t.Run(string(kind), func(t *testing.T) { rotateUnder(t, kind) })
	}
}

func rotateUnder(t *testing.T, kind harness.Kind) {
	first, second := NewKey("aesgcm", "key1"), NewKey("secretbox", "key2")
	r := newRun(t, kind)
	r.configure(first)
	r.restart("--encryption-config=" + r.config)
	api := startAPIServer(t, r.server)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var events atomic.Int64
	watching, endWatch := context.WithCancel(t.Context())
	defer endWatch()
	watched := make(chan error, 1)
	watch := harness.MustValue(api.Watch(watching, "/api/v1/namespaces/default/secrets?watch=1&resourceVersion=0&timeoutSeconds=600"))(t)
	go func() { watched <- follow(watching, watch, &events) }()
	writes := api.secretsUnderLoad(ctx)

	waitFor(t, r, first)
	r.reconfigure(second, first)
	r.ask("rotate")
	waitFor(t, r, second)
	r.reconfigure(second)
	harness.Await(t, "400 writes", func() bool { return t.Failed() || writes.Load() >= 400 })
	cancel()
	harness.Await(t, "the events of all writes", func() bool { return events.Load() >= writes.Load() })
	endWatch()
	if err := <-watched; err != context.Canceled {
		t.Error(err)
	}
	r.expectFound(canary, false)
	r.restart("--encryption-config=" + r.config)
	if err := api.ask("GET", "/api/v1/namespaces/default/secrets/s-0-0", ""); err != nil {
		t.Error(err)
	}
}
