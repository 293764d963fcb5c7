// The suite operations has regression tests for differences that etcd's own e2e tests found. Each test expects the
// same of etcd and of Keelson, unless it says otherwise.

package metrics

import (
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"keelson/compat/harness"
)

const timeout = time.Minute

func onBoth(t *testing.T, test func(t *testing.T, kind harness.Kind)) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Etcd, harness.Native} {
		t.Run(string(kind), func(t *testing.T) { test(t, kind) })
	}
}

// Members listened on unix:// peer URLs but never dialled them, so no cluster formed.
func TestPeersOverUnixSockets(t *testing.T) {
	onBoth(t, func(t *testing.T, kind harness.Kind) {
		options := harness.Options{Kind: kind, Before: []string{"env", "--chdir=" + t.TempDir()}}
		harness.StartCluster(t, options, 2, func(i int, member *harness.Server) error {
			member.PeerURL = fmt.Sprint("unix://localhost:", i+1)
			return nil
		})
	})
}

// A member of a new cluster exited if the cluster that it was to replace still had a running member.
func TestAClusterIsReplacedMemberByMember(t *testing.T) {
	onBoth(t, func(t *testing.T, kind harness.Kind) {
		members := harness.StartCluster(t, harness.Options{Kind: kind}, 2)
		started := make(chan error, len(members))
		for i, member := range members {
			member.Kill()
			harness.Must(t, errors.Join(os.RemoveAll(member.DataDir), os.Remove(member.LogFile)))
			member.Flags = append(member.Flags, "--initial-cluster-token=replacement")
			go func() { started <- member.Start() }()
			if i == 0 {
				harness.Must(t, member.AwaitLog("cluster ID mismatch", harness.Timeout))
			}
		}
		harness.Must(t, errors.Join(<-started, <-started))
	})
}

// A stalled leader left no trace, although etcd's alerting guides rely on this warning and counter.
func TestLateHeartbeatsAreReported(t *testing.T) {
	counted := regexp.MustCompile(`(?m)^etcd_server_heartbeat_send_failures_total [1-9]`)
	onBoth(t, func(t *testing.T, kind harness.Kind) {
		members := harness.StartCluster(t, harness.Options{Kind: kind}, 2)
		// Each member takes its turn, because the leader may change.
		for i, deadline := 0, time.Now().Add(timeout); time.Now().Before(deadline); i++ {
			member := members[i%len(members)]
			member.Signal(syscall.SIGSTOP)
			time.Sleep(400 * time.Millisecond)
			member.Signal(syscall.SIGCONT)
			page, err := member.Metrics()
			harness.Must(t, err)
			if counted.MatchString(page) {
				harness.Must(t, member.AwaitLog("leader failed to send out heartbeat on time", harness.Timeout))
				return
			}
		}
		t.Fatal("no member counted a late heartbeat")
	})
}

// The URLs were checked before the ID.
func TestUpdatingAnUnknownMemberWithoutURLs(t *testing.T) {
	onBoth(t, func(t *testing.T, kind harness.Kind) {
		connection := harness.MustDial(t, harness.Start(t, harness.Options{Kind: kind}))
		_, err := pb.NewClusterClient(connection).MemberUpdate(t.Context(), &pb.MemberUpdateRequest{ID: 1})
		if !errors.Is(rpctypes.Error(err), rpctypes.ErrMemberNotFound) {
			t.Errorf("got %v, want %v", err, rpctypes.ErrMemberNotFound)
		}
	})
}

// A certificate with the wrong name was logged as "application verification failure", and the client was told
// only that the handshake had failed.
func TestARejectedCertificateNameIsExplainedAtBothEnds(t *testing.T) {
	onBoth(t, func(t *testing.T, kind harness.Kind) {
		certificates := harness.MutualTLS(t)
		server := harness.Start(t, harness.Options{Kind: kind, TLS: certificates,
			Flags: []string{"--client-cert-allowed-hostname=other.example"}})
		config, err := certificates.ClientConfig(true)
		harness.Must(t, err)
		connection, err := tls.Dial("tcp", server.Address(), config)
		harness.Must(t, err) // TLS 1.3 checks the client's certificate after the client has finished
		defer connection.Close()
		harness.Must(t, connection.SetDeadline(time.Now().Add(timeout)))
		if _, err = connection.Read(make([]byte, 1)); !strings.Contains(fmt.Sprint(err), "remote error: tls: bad certificate") {
			t.Errorf("the client got %v", err)
		}
		harness.Must(t, server.AwaitLog("client certificate authentication failed", harness.Timeout))
	})
}

// Only Keelson hides credentials here.
func TestHTTP2DebugPrintsHeaderFields(t *testing.T) {
	onBoth(t, func(t *testing.T, kind harness.Kind) {
		server := harness.Start(t, harness.Options{Kind: kind, Env: []string{"GODEBUG=http2debug=2"}})
		ctx := metadata.AppendToOutgoingContext(t.Context(), "token", "hunter2", "authorization", "hunter2")
		_, err := harness.Connect(t, server).Get(ctx, "key")
		harness.Must(t, err)
		harness.Must(t, server.AwaitLog(fmt.Sprintf(`decoded hpack field header field ":authority" = %q`, server.Address()), harness.Timeout))
		harness.Must(t, server.AwaitLog(`header field "token"`, harness.Timeout))
		if kind != harness.Etcd && strings.Contains(server.Log(), "hunter2") {
			t.Error("the log contains the token")
		}
	})
}
