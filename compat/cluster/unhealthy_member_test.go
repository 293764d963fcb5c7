package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"keelson/compat/harness"
)

func awaitPage(t *testing.T, client *http.Client, url string, status int, text string) {
	t.Helper()
	harness.Eventually(t, func() error {
		response, err := client.Get(url)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if response.StatusCode != status || !strings.Contains(string(body), text) {
			return fmt.Errorf("%s: expected %d with %q, got %d: %.300s", url, status, text, response.StatusCode, body)
		}
		return err
	})
}

// Probes hung until there was a quorum, so the kubelet killed the member that waited for one.
func TestProbesAreServedWithoutAQuorum(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 2)
	for _, m := range f.members {
		m.Kill()
	}
	m := f.members[0]
	var err error
	m.TLS, err = harness.NewTLS(t.TempDir())
	harness.Must(t, err)
	m.ClientURL = strings.Replace(m.ClientURL, "http:", "https:", 1)
	config, err := m.TLS.ClientConfig(true)
	harness.Must(t, err)
	prober := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true}}
	started := m.startInBackground()
	awaitPage(t, prober, m.ClientURL+"/livez", 200, "ok")
	awaitPage(t, prober, m.ClientURL+"/metrics", 200, "\netcd_server_has_leader 0")
	awaitPage(t, prober, m.ClientURL+"/readyz", 503, "starting")

	var dialled atomic.Bool
	connection, err := m.Dial(grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		defer dialled.Store(true)
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}))
	harness.Must(t, err)
	defer connection.Close()
	connection.Connect()
	harness.Await(t, "the gRPC client dials", dialled.Load)
	// The member has accepted that connection once it has served a later one.
	prober.CloseIdleConnections()
	awaitPage(t, prober, m.ClientURL+"/livez", 200, "ok")
	if state := connection.GetState(); state != connectivity.Connecting {
		t.Errorf("a gRPC client of a starting member is %s", state)
	}
	harness.Must(t, f.members[1].Start())
	harness.Must(t, <-started)
	harness.Retry(t, func(ctx context.Context) error {
		_, err := pb.NewKVClient(connection).Put(ctx, &pb.PutRequest{Key: []byte("k")})
		return err
	})
	awaitPage(t, prober, m.ClientURL+"/readyz", 200, "ok")
}

// A follower with a full disk reported a leader and no error, and its watches stayed silent.
func TestAFollowerWithAFullDiskSaysSo(t *testing.T) {
	t.Parallel()
	f := &fleet{t: t}
	f.found(slices.Repeat([]harness.Kind{harness.Native}, 3), func(i int, server *harness.Server) error {
		if i == 2 {
			server.UseSmallDisk(400 << 20)
		}
		return nil
	})
	full := f.members[2]
	f.lead(f.members[0])
	watch := full.client.Watch(clientv3.WithRequireLeader(t.Context()), "unwritten", clientv3.WithCreatedNotify())
	<-watch
	harness.Must(t, full.FillDisk())
	f.putKeys("k", 700) // more than the log has reserved

	select {
	case response := <-watch:
		if !errors.Is(response.Err(), rpctypes.ErrNoLeader) {
			t.Errorf("the watch got %v", response)
		}
	case <-time.After(recovery):
		t.Error("the watch stays silent")
	}
	status, err := full.status()
	harness.Must(t, err)
	if status.Leader != 0 || !strings.Contains(strings.Join(status.Errors, ";"), "disk is full") {
		t.Errorf("status: leader %x, errors %q", status.Leader, status.Errors)
	}
	prober := &http.Client{Timeout: 10 * time.Second}
	awaitPage(t, prober, full.ClientURL+"/livez", 200, "ok")
	awaitPage(t, prober, full.ClientURL+"/readyz", 503, "no leader")
	awaitPage(t, prober, full.ClientURL+"/health", 503, "disk is full")
	awaitPage(t, prober, full.ClientURL+"/metrics", 200, "\nkeelson_disk_full 1")

	harness.Must(t, full.FreeDisk())
	awaitPage(t, prober, full.ClientURL+"/health", 200, "true")
	f.sameHash()
}
