package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const (
	pod    = "/registry/pods/shop/web"
	secret = "/registry/secrets/shop/db"
)

func expectTimeout(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(rpctypes.Error(err), rpctypes.ErrTimeout) {
		t.Errorf("got %v, want %v", err, rpctypes.ErrTimeout)
	}
}

// write is kube-apiserver's transaction. With the revision 0 it creates the key.
func write(ctx context.Context, client clientv3.KV, key string, revision int64) (*clientv3.TxnResponse, error) {
	unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", revision)
	return client.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, "value")).Else(clientv3.OpGet(key)).Commit()
}

// streamedCount lists the pods as kube-apiserver does.
func streamedCount(ctx context.Context, kv pb.KVClient) (keys int, err error) {
	stream, err := kv.RangeStream(ctx, &pb.RangeRequest{Key: []byte("/registry/pods/"), RangeEnd: []byte("/registry/pods0")})
	for err == nil {
		var response *pb.RangeStreamResponse
		response, err = stream.Recv()
		keys += len(response.GetRangeResponse().GetKvs())
	}
	if err == io.EOF {
		return keys, nil
	}
	return keys, err
}

func TestFailuresBeforeAndAfterTheWrite(t *testing.T) {
	t.Parallel()
	onEveryBackend(t, func(t *testing.T, server lab) {
		ctx, client := t.Context(), harness.Connect(t, server.Server)
		server.use("name: before, action: fail-before, resource: pods, operations: create, count: 1",
			"name: after, action: fail-after, resource: pods, count: 1")
		harness.MustValue(write(ctx, client, secret, 0))(t)

		_, err := write(ctx, client, pod, 0)
		expectTimeout(t, err)
		if got := harness.MustValue(client.Get(ctx, pod))(t); got.Count != 0 {
			t.Fatal("fail-before has written the key")
		}
		if harness.MustValue(write(ctx, client, pod, 1))(t).Succeeded { // it commits nothing, so no rule fires
			t.Fatal("a wrong comparison succeeded")
		}
		_, err = write(ctx, client, pod, 0)
		expectTimeout(t, err)
		stored := harness.MustValue(client.Get(ctx, pod))(t)
		if stored.Count != 1 {
			t.Fatal("fail-after has not written the key")
		}
		revision := stored.Kvs[0].ModRevision
		harness.MustValue(write(ctx, client, pod, revision))(t)

		if before, after := server.faults("fail-before", "before"), server.faults("fail-after", "after"); before != 1 || after != 1 {
			t.Errorf("counted %d and %d faults, want one each", before, after)
		}
		logged := regexp.MustCompile(fmt.Sprintf(`injected a fault.*"rule":"after".*"key":%q.*"revision":%d\b`, pod, revision))
		harness.Await(t, logged.String(), func() bool { return logged.MatchString(server.Log()) })
	})
}

func TestDelaysHoldUpOnlyWhatTheySelect(t *testing.T) {
	t.Parallel()
	onEveryBackend(t, func(t *testing.T, server lab) {
		const delay = 200 * time.Millisecond
		ctx, client, kv := t.Context(), harness.Connect(t, server.Server), pb.NewKVClient(harness.MustDial(t, server.Server))
		server.use("action: delay, duration: 200ms, resource: pods", "name: forever, action: delay, duration: 1h, resource: secrets")
		abandoned, abandon := context.WithCancel(ctx)
		defer abandon()
		go func() { _, _ = client.Put(abandoned, secret, "value") }()
		harness.Await(t, "the write to be delayed", func() bool { return server.faults("delay", "forever") == 1 })

		start := time.Now()
		harness.MustValue(client.Put(ctx, pod, "value"))(t)
		harness.MustValue(client.Get(ctx, pod))(t)
		listed := harness.MustValue(streamedCount(ctx, kv))(t)
		harness.MustValue(client.Delete(ctx, pod))(t)
		if took := time.Since(start); took < 4*delay || listed != 1 {
			t.Errorf("four calls took %s, and listed %d keys", took, listed)
		}
		harness.Must(t, server.Stop()) // in spite of the delayed write
	})
}

func TestAStreamedListFails(t *testing.T) {
	t.Parallel()
	server := startLab(t, harness.Options{Kind: harness.Memory})
	kv := pb.NewKVClient(harness.MustDial(t, server.Server))
	server.use("action: fail-before, operations: list")
	_, err := streamedCount(t.Context(), kv)
	expectTimeout(t, err)
	harness.MustValue(kv.Range(t.Context(), &pb.RangeRequest{Key: []byte(pod)}))(t)
}

func TestAnAbandonedWriteDoesNotOvertakeALaterOne(t *testing.T) {
	t.Parallel()
	server := startLab(t, harness.Options{Kind: harness.Memory})
	client := harness.Connect(t, server.Server)
	server.use("name: first, action: delay, duration: 3s, operations: write, count: 1", "action: delay, duration: 3500ms, operations: get")
	abandoned, abandon := context.WithCancel(t.Context())
	go func() { _, _ = client.Put(abandoned, pod, "abandoned") }()
	harness.Await(t, "the write to be delayed", func() bool { return server.faults("delay", "first") == 1 })
	abandon()
	harness.MustValue(client.Put(t.Context(), pod, "later"))(t)
	if got := harness.MustValue(client.Get(t.Context(), pod))(t).Kvs[0]; string(got.Value) != "later" {
		t.Errorf("the key has %q", got.Value)
	}
}

func TestAbandonedRequestsDoNotFillTheMemory(t *testing.T) {
	t.Parallel()
	server := startLab(t, harness.Options{Kind: harness.Memory})
	client := harness.Connect(t, server.Server)
	server.use("name: forever, action: delay, duration: 1h")
	abandoned, abandon := context.WithCancel(t.Context())
	go func() { _, _ = client.Put(abandoned, pod, "value") }()
	harness.Await(t, "the write to be delayed", func() bool { return server.faults("delay", "forever") == 1 })
	abandon()
	// The server counts a call when it ends it, and frees its request then.
	ended := regexp.MustCompile(`grpc_server_handled_total{grpc_code="Canceled",grpc_method="Put".*} 1`)
	harness.Await(t, "the call to end", func() bool { return ended.MatchString(harness.MustValue(server.Metrics())(t)) })
}

func TestTheSeedRepeatsTheFaults(t *testing.T) {
	t.Parallel()
	failures := func(seed int) (failed []int) {
		server := startLab(t, harness.Options{Kind: harness.Memory})
		client := harness.Connect(t, server.Server)
		server.write(fmt.Sprintf("seed: %d\nrules: [{action: fail-before, probability: 0.3}]", seed))
		harness.Await(t, "the rules", func() bool { return strings.Count(server.Log(), loadedLine) == 2 })
		for i := range 300 {
			if _, err := client.Put(t.Context(), "key", "value"); err != nil {
				failed = append(failed, i)
			}
		}
		logged := func() bool { return strings.Count(server.Log(), "injected a fault") == len(failed) }
		harness.Await(t, "a line for each fault", logged)
		return failed
	}
	first := failures(5)
	if again, other := failures(5), failures(6); !slices.Equal(first, again) || slices.Equal(first, other) {
		t.Errorf("the seeds 5, 5 and 6 failed %v, %v and %v", first, again, other)
	}
}

func TestRulesSelectUsersAndKeepPermissions(t *testing.T) {
	t.Parallel()
	server := startLab(t, harness.Options{Kind: harness.Memory, Flags: []string{"--bcrypt-cost=4"}})
	ctx, anonymous := t.Context(), harness.Connect(t, server.Server)
	for _, user := range []string{"root", "alice", "nobody"} {
		harness.MustValue(anonymous.UserAdd(ctx, user, "password"))(t)
		if user != "nobody" {
			harness.MustValue(anonymous.UserGrantRole(ctx, user, "root"))(t)
		}
	}
	harness.MustValue(anonymous.AuthEnable(ctx))(t)
	as := func(user string) *clientv3.Client {
		config := clientv3.Config{Endpoints: []string{server.ClientURL}, Username: user, Password: "password", Logger: anonymous.GetLogger()}
		client := harness.MustValue(clientv3.New(config))(t)
		t.Cleanup(func() { _ = client.Close() })
		return client
	}
	server.use("action: fail-before, caller: alice", "action: delay, duration: 10ms", "action: compact")
	_, err := as("alice").Put(ctx, pod, "value")
	expectTimeout(t, err)
	if _, err := as("nobody").Put(ctx, pod, "value"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("a delayed write without permission gave %v", err)
	}
	root := as("root")
	events := watch(t, root, "/registry/")
	harness.MustValue(root.Put(ctx, pod, "value"))(t)
	if response := <-events; !errors.Is(response.Err(), rpctypes.ErrCompacted) {
		t.Errorf("got %+v, want a compaction", response)
	}
}
