package access

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"keelson/compat/harness"
)

// startMixed starts a cluster of one etcd and one Keelson, with a root user and auth disabled.
func startMixed(t *testing.T) (etcd, keelson *harness.Server) {
	harness.StartCluster(t, harness.Options{Flags: []string{fastHashes}}, 2, harness.WithKinds(harness.Etcd, harness.Native),
		func(_ int, member *harness.Server) error {
			if member.Kind == harness.Etcd {
				etcd, member.Flags = member, slices.Clone(etcdOptions.Flags)
			} else {
				keelson = member
			}
			return nil
		})
	dialStubs(t, etcd).addRoot()
	return etcd, keelson
}

// hashes returns HashKV and Hash. The latter covers every byte of the auth and lease buckets.
func (c *stubClient) hashes() (string, error) {
	keys, err := c.HashKV(c.anonymous, &pb.HashKVRequest{})
	if err != nil {
		return "", err
	}
	all, err := c.Hash(c.anonymous, &pb.HashRequest{})
	return fmt.Sprintf("revision %d, HashKV %d, Hash %d", keys.Header.Revision, keys.Hash, all.GetHash()), err
}

func disableAndCompare(t *testing.T, etcd, keelson *stubClient) {
	t.Helper()
	harness.Eventually(t, func() error { return errorOf(etcd.AuthDisable(etcd.login("root"), &pb.AuthDisableRequest{})) })
	harness.Eventually(t, func() error {
		want, etcdErr := etcd.hashes()
		got, err := keelson.hashes()
		if got != want {
			return errors.Join(fmt.Errorf("got %s, etcd has %s", got, want), etcdErr, err)
		}
		return errors.Join(etcdErr, err)
	})
}

func TestRandomCommandsLeaveMembersEqual(t *testing.T) {
	t.Parallel()
	etcd, keelson := startMixed(t)
	theirs, ours, random := dialStubs(t, etcd), dialStubs(t, keelson), rand.New(rand.NewPCG(harness.Seed(t), 0))
	rounds, outcomes := 6, map[codes.Code]int{}
	if harness.Proving() {
		rounds = 60
	}
	for round := range rounds {
		w := workload{[]*stubClient{theirs, ours}[round%2], random}
		root := w.enable()
		for range 60 {
			outcomes[status.Code(w.changeAuth(root))]++
		}
		large := fmt.Sprint("large", round)
		outcomes[status.Code(errorOf(w.RoleAdd(root, &pb.AuthRoleAddRequest{Name: large})))]++
		for _, i := range w.Perm(20 + w.IntN(80)) {
			grant := &pb.AuthRoleGrantPermissionRequest{Name: large, Perm: &authpb.Permission{Key: fmt.Append(nil, i)}}
			outcomes[status.Code(errorOf(w.RoleGrantPermission(root, grant)))]++
		}
		for _, user := range append([]string{"nobody"}, users...) {
			ctx := w.login(user)
			for range 50 {
				outcomes[status.Code(w.write(ctx))]++
			}
			outcomes[status.Code(w.changeAuth(ctx))]++
		}
		if round == 2 {
			ours = restart(t, keelson)
			ours.expectRejected()
		}
		disableAndCompare(t, theirs, ours)
	}
	t.Log(outcomes)
	if outcomes[codes.OK] == 0 || outcomes[codes.PermissionDenied] == 0 {
		t.Fatal("the workload must have permitted and denied requests")
	}
}

func TestTokensWorkOnBothKindsOfMember(t *testing.T) {
	t.Parallel()
	etcd, keelson := startMixed(t)
	theirs, ours := dialStubs(t, etcd), dialStubs(t, keelson)
	ours.enable()
	login := func(issuer *stubClient, user string) context.Context {
		ctx := issuer.login(user)
		if issuer == ours {
			// etcd waits only for the entry before a token's login, so it rejects tokens that it has yet to apply.
			theirs.login(user)
		}
		return ctx
	}
	for name, pair := range map[string][2]*stubClient{"ann": {theirs, ours}, "bob": {ours, theirs}} {
		here, there := pair[0], pair[1]
		here.addTenant(login(there, "root"), name)
		there.expectConfined(name, password)
		harness.Must(t, there.put(login(here, name), name))
	}
	disableAndCompare(t, theirs, ours)
}

// call sends one request to a method of any kind, and returns the error of the first response.
func (c *stubClient) call(ctx context.Context, method string, request proto.Message) error {
	stream, err := c.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, method)
	harness.Must(c.t, err)
	_ = stream.SendMsg(request) // RecvMsg reports why it failed
	return stream.RecvMsg(&emptypb.Empty{})
}

func TestEveryMethodIsRejectedAsByEtcd(t *testing.T) {
	t.Parallel()
	etcd, keelson := startMixed(t)
	theirs, ours := dialStubs(t, etcd), dialStubs(t, keelson)
	theirs.enable()
	ours.expectRejected()
	key, urls := &pb.RangeRequest{Key: []byte("k")}, []string{keelson.PeerURL}
	requests := map[string]proto.Message{"Range": key, "RangeStream": key, "Put": key, "DeleteRange": key,
		"Txn":       &pb.TxnRequest{Compare: []*pb.Compare{{Key: key.Key}}},
		"MemberAdd": &pb.MemberAddRequest{PeerURLs: urls}, "MemberUpdate": &pb.MemberUpdateRequest{PeerURLs: urls}}
	badToken := metadata.AppendToOutgoingContext(ours.anonymous, "token", "unknown.1")
	services := key.ProtoReflect().Descriptor().ParentFile().Services()
	for i := range services.Len() {
		service := services.Get(i)
		if service.Name() == "Auth" || service.Name() == "Watch" {
			continue
		}
		for j := range service.Methods().Len() {
			name := string(service.Methods().Get(j).Name())
			request, method := requests[name], fmt.Sprintf("/%s/%s", service.FullName(), name)
			if request == nil {
				request = &emptypb.Empty{}
			}
			for _, ctx := range []context.Context{ours.anonymous, badToken} {
				got, want := ours.call(ctx, method, request), theirs.call(ctx, method, request)
				if got == nil || fmt.Sprint(got) != fmt.Sprint(want) {
					t.Errorf("%s: got %v, etcd says %v", method, got, want)
				}
			}
		}
	}
	for _, method := range []string{"/keelson.Encryption/Status", "/keelson.Encryption/Rotate"} {
		requireText(t, ours.call(ours.anonymous, method, &emptypb.Empty{}), userEmptyError)
	}
	harness.Must(t, errorOf(grpc_health_v1.NewHealthClient(ours.conn).Check(ours.anonymous, &grpc_health_v1.HealthCheckRequest{})))
	for path, want := range map[string]string{"/health": `"true"`, "/livez": "ok", "/readyz": "ok"} {
		body, err := keelson.Get(path)
		harness.Must(t, err)
		requireText(t, body, want)
	}
}

func TestStreamsThatAreOpenWhenAuthIsEnabled(t *testing.T) {
	t.Parallel()
	etcd, keelson := startMixed(t)
	theirs, ours := dialStubs(t, etcd), dialStubs(t, keelson)
	create := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("k")}}}
	for _, c := range []*stubClient{theirs, ours} {
		watch, err := c.Watch(c.anonymous)
		harness.Must(t, err)
		renewals, err := c.LeaseKeepAlive(c.anonymous)
		harness.Must(t, err)
		harness.Must(t, errors.Join(watch.Send(create), errorOf(watch.Recv())))
		harness.Must(t, errors.Join(renewals.Send(&pb.LeaseKeepAliveRequest{ID: 1}), errorOf(renewals.Recv())))

		harness.Must(t, theirs.put(theirs.enable(), "k"))
		if response, err := watch.Recv(); len(response.GetEvents()) != 1 {
			t.Fatalf("the open watch got %v, %v", response, err)
		}
		harness.Must(t, watch.Send(create))
		if r, err := watch.Recv(); err != nil || !r.Created || !r.Canceled || r.WatchId != -1 || r.CancelReason != userEmptyError {
			t.Fatalf("a new watch got %v, %v", r, err)
		}
		harness.Must(t, renewals.Send(&pb.LeaseKeepAliveRequest{ID: 1}))
		requireText(t, errorOf(renewals.Recv()), userEmptyError)
		disableAndCompare(t, theirs, ours)
	}
}

func TestKeelsonLeaderExpiresLeasesAndCompacts(t *testing.T) {
	t.Parallel()
	etcd, keelson := startMixed(t)
	theirs, ours := dialStubs(t, etcd), restart(t, keelson, "--auto-compaction-retention=1s")
	harness.Eventually(t, func() error {
		now, err := ours.Status(ours.anonymous, &pb.StatusRequest{})
		if err != nil || now.Leader == now.Header.MemberId {
			return err
		}
		return errorOf(theirs.MoveLeader(theirs.anonymous, &pb.MoveLeaderRequest{TargetID: now.Header.MemberId}))
	})
	root := theirs.enable()
	harness.Eventually(t, func() error {
		lease, err := theirs.LeaseGrant(root, &pb.LeaseGrantRequest{TTL: 2})
		if err != nil {
			return err
		}
		return errorOf(theirs.Put(root, &pb.PutRequest{Key: []byte("k"), Lease: lease.ID}))
	})
	harness.Eventually(t, func() error { return theirs.hasKeys(root, "") })
	harness.Eventually(t, func() error {
		if _, err := theirs.Range(root, &pb.RangeRequest{Key: []byte("k"), Revision: 2}); status.Code(err) != codes.OutOfRange {
			return fmt.Errorf("not compacted: %v", err)
		}
		return nil
	})
	disableAndCompare(t, theirs, ours)
}

func TestForceDisableOnOneMemberAppliesToAll(t *testing.T) {
	t.Parallel()
	etcd, keelson := startMixed(t)
	theirs := dialStubs(t, etcd)
	harness.Must(t, theirs.put(theirs.enable(), "k"))
	theirs.expectRejected()
	for _, c := range []*stubClient{restart(t, keelson, "--force-disable-auth=3"), theirs} {
		harness.Eventually(t, func() error { return c.hasKeys(c.anonymous, "k") })
	}
}

// Only one member has seen the value not match.
func TestForceDisableIsIgnoredByTheWholeCluster(t *testing.T) {
	t.Parallel()
	first, second := startMixed(t)
	replaceByKeelson(t, first)
	c := restart(t, first)
	restart(t, second, "--force-disable-auth=3") // at that revision, but not enabled yet
	harness.Must(t, c.put(c.enable(), "k"))

	restart(t, first, "--force-disable-auth=3").expectRejected()
	c = restart(t, second, "--force-disable-auth=3")
	c.expectRejected()
	for _, member := range []*harness.Server{first, second} {
		harness.Must(t, member.AwaitLog("restart one member with --force-disable-auth=1000000003", harness.Timeout))
	}
	restart(t, first, "--force-disable-auth=1000000003")
	harness.Eventually(t, func() error { return c.hasKeys(c.anonymous, "k") })
}
