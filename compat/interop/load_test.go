package interop

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/keepalive"

	testpb "google.golang.org/grpc/interop/grpc_testing"

	"keelson/compat/harness"
)

// residentKiB of a process.
func residentKiB(t *testing.T, pid int) int {
	t.Helper()
	return int(harness.MustValue(harness.ResidentMiB(pid))(t) * 1024)
}

// Each connection has one stream that has carried a message and is idle now, as a watch.
func TestIdleConnectionsAreCheap(t *testing.T) {
	const connections, limitKiB = 2000, 64
	for _, secure := range []bool{false, true} {
		t.Run(map[bool]string{false: "plaintext", true: "tls"}[secure], func(t *testing.T) {
			s := start(t)
			ctx := timeout(t, 120*time.Second)
			request := &testpb.StreamingOutputCallRequest{ResponseParameters: []*testpb.ResponseParameters{{Size: 1000}}}
			open := func() {
				client := testpb.NewTestServiceClient(s.dial(t, secure))
				stream, err := client.FullDuplexCall(ctx)
				harness.Must(t, err)
				harness.Must(t, stream.Send(request))
				if _, err := stream.Recv(); err != nil {
					t.Fatal(err)
				}
			}
			for range 10 {
				open()
			}
			before := residentKiB(t, s.cmd.Process.Pid)
			for range connections {
				open()
			}
			each := float64(residentKiB(t, s.cmd.Process.Pid)-before) / connections
			t.Logf("%.1f KiB for each connection", each)
			if each > limitKiB {
				t.Errorf("%.1f KiB for each connection, more than %d", each, limitKiB)
			}
		})
	}
}

// A client that gives its server 100 ms to acknowledge a PING keeps its connection while other
// connections make the server as busy as they can. Its activity pauses let the PINGs happen: grpc-go
// sends one after ten seconds of silence at the earliest. The client itself may get no processor for so
// long, so it has three tries.
func TestKeepAliveUnderLoad(t *testing.T) {
	s := start(t)
	for range 3 {
		if staysUnderLoad(t, s) {
			return
		}
	}
	t.Error("the connection was lost each time")
}

func staysUnderLoad(t *testing.T, s *server) (stayed bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	conn := s.dial(t, false, grpc.WithKeepaliveParams(keepalive.ClientParameters{
		Time: 10 * time.Second, Timeout: 100 * time.Millisecond,
	}))
	idle, err := testpb.NewTestServiceClient(conn).FullDuplexCall(ctx)
	harness.Must(t, err)
	var calls atomic.Int64
	var load sync.WaitGroup
	stop := make(chan struct{})
	for range 4 {
		client := testpb.NewTestServiceClient(s.dial(t, false))
		for range 8 {
			load.Go(func() {
				for {
					select {
					case <-stop:
						return
					default:
					}
					if _, err := client.UnaryCall(ctx, &testpb.SimpleRequest{ResponseSize: 100000}); err != nil {
						t.Error(err)
						return
					}
					calls.Add(1)
				}
			})
		}
	}
	seconds := 22
	if testing.Short() {
		seconds = 12 // one PING
	}
	stayed = true
	for i := 0; i < seconds && stayed; i++ {
		time.Sleep(time.Second)
		if state := conn.GetState(); state != connectivity.Ready {
			t.Logf("the connection is %v", state)
			stayed = false
		}
	}
	close(stop)
	load.Wait()
	if !stayed {
		return false
	}
	request := &testpb.StreamingOutputCallRequest{ResponseParameters: []*testpb.ResponseParameters{{Size: 1}}}
	harness.Must(t, idle.Send(request))
	if _, err := idle.Recv(); err != nil {
		t.Fatal(err)
	}
	t.Logf("%d calls beside it", calls.Load())
	return true
}
