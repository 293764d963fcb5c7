package kube

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"keelson/compat/harness"
)

// runaway is a controller that repeats a write without end.
type runaway struct {
	rejected atomic.Int64
	stop     func()
}

func startRunaway(t *testing.T, k kind, write func(i int) error) *runaway {
	workers := harness.NewWorkers(t)
	r := &runaway{stop: workers.Stop}
	workers.Go(func(ctx context.Context) {
		for i := 0; ctx.Err() == nil; i++ {
			if err := write(i); err != nil && strings.Contains(err.Error(), "quota exceeded for prefix "+k.registry) {
				r.rejected.Add(1)
				time.Sleep(10 * time.Millisecond) // leaves some CPU to other tests
			} else if err != nil {
				t.Errorf("%s: %v", k.plural, err)
				return
			}
		}
	})
	harness.Await(t, k.plural+" reach their quota", func() bool { return r.rejected.Load() >= 10 })
	return r
}

func TestRunawayControllersHitTheirQuotas(t *testing.T) {
	t.Parallel()
	created, updated, namespace := customKind(0), customKind(1), namespaceOf(0)
	file := filepath.Join(t.TempDir(), "quotas.yaml")
	harness.Must(t, os.WriteFile(file, fmt.Appendf(nil, `quotas:
  - {prefix: "/registry/{resource}/", bytes: 1Mi}
  - {prefix: %s, writes-per-second: 1}
  - {prefix: /registry/masterleases/, bytes: 1, writes-per-second: 0.001}
  - {prefix: /registry/leases/kube-system/, bytes: 1, writes-per-second: 0.001}
  - {prefix: compact_rev_key, bytes: 1, writes-per-second: 0.001}
`, updated.registry), 0o600))
	s := newSuite(t, newest, 2, harness.Options{Kind: harness.Native, Flags: []string{"--quota-config=" + file}})
	c := s.client
	metric := func(name, prefix string) float64 {
		value, _ := s.store.Metric(fmt.Sprintf(`keelson_quota_%s{limit="bytes",prefix=%q}`, name, prefix)) // absent without keys
		return value
	}
	pad := func(bytes int) object { return object{"spec": object{"value": strings.Repeat("x", bytes)}} }
	create := func(i int) error {
		o := created.build(namespace, fmt.Sprint("thing-", i), "new")
		o["spec"], o.meta()["finalizers"] = pad(10_000)["spec"], []string{"test.example.com/cleanup"}
		return errorOf(c.create(created.in(namespace), o))
	}
	creator := startRunaway(t, created, create)
	// This one takes the last free bytes, and then the headroom of its object.
	size, step := 10_000, 4096
	grower := startRunaway(t, created, func(int) error {
		err := errorOf(c.patch(created.in(namespace)+"/thing-0", pad(size+step)))
		if err == nil {
			size += step
		} else {
			step = max(step/4, 1)
		}
		return err
	})
	harness.Must(t, errorOf(c.create(updated.in(namespace), updated.build(namespace, "hot", "new"))))
	updater := startRunaway(t, updated, func(i int) error {
		return errorOf(c.patch(updated.in(namespace)+"/hot", updated.change("hot", fmt.Sprint(i))))
	})

	for i := range 10 {
		for _, k := range append(builtinKinds(), eventKind()) {
			name := fmt.Sprint("object-", i)
			harness.Must(t, errors.Join(errorOf(c.create(k.in(namespace), k.build(namespace, name, "new"))),
				errorOf(c.patch(k.in(namespace)+"/"+name, k.change(name, "changed")))))
		}
	}
	for _, prefix := range []string{"/registry/masterleases/", "/registry/leases/kube-system/", "compact_rev_key"} {
		if rejected := metric("rejected_total", prefix); rejected > 0 {
			t.Errorf("%v writes of kube-apiserver to %s were rejected", rejected, prefix)
		}
	}
	harness.Await(t, "kube-apiserver's identity lease", func() bool { return metric("used", "/registry/leases/kube-system/") > 0 })
	if used := metric("used", created.registry); used < 1<<20 || used > 1<<20+1024 {
		t.Errorf("%v bytes are used of 1 MiB", used)
	}

	// The controllers go on while the objects are marked for deletion.
	all := harness.MustValue(c.list(created.in(namespace), 0))(t)
	grower.stop()
	harness.Must(t, errorOf(c.remove(created.in(namespace))))
	creator.stop()
	updater.stop()
	for _, o := range all.items {
		harness.Must(t, errorOf(c.patch(created.in(namespace)+"/"+o.text("name"), object{"metadata": object{"finalizers": nil}})))
	}
	harness.Must(t, errorOf(c.remove(updated.in(namespace)+"/hot")))
	if used := metric("used", created.registry) + metric("used", updated.registry); used != 0 {
		t.Errorf("%v bytes are used after the deletion", used)
	}
	harness.Must(t, create(0))
}
