package isolation

import (
	"errors"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"keelson/compat/harness"
)

func TestAClientCannotFloodTheLog(t *testing.T) {
	t.Parallel()
	s := harness.Start(t, harness.Options{Kind: harness.Memory, Flags: []string{"--bcrypt-cost=4"}})
	c, conn, ctx := harness.Connect(t, s), harness.MustDial(t, s), t.Context()
	harness.Must(t, errors.Join(errorOf(c.UserAdd(ctx, "root", "old")), errorOf(c.UserGrantRole(ctx, "root", "root")), errorOf(c.AuthEnable(ctx))))
	ctx = metadata.AppendToOutgoingContext(ctx, "token", harness.MustValue(c.Authenticate(ctx, "root", "old"))(t).Token)
	watch := harness.MustValue(pb.NewWatchClient(conn).Watch(ctx))(t)
	harness.Must(t, watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("a")}}}))
	harness.MustValue(watch.Recv())(t)
	// That revokes the token.
	harness.MustValue(pb.NewAuthClient(conn).UserChangePassword(ctx, &pb.AuthUserChangePasswordRequest{Name: "root", Password: "new"}))(t)
	warnings := func() int { return strings.Count(s.Log(), `"msg":"invalid auth token"`) }

	for range 10 {
		harness.Must(t, watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}))
		harness.MustValue(watch.Recv())(t)
	}
	harness.Must(t, harness.Expect(warnings() == 0, "progress requests have caused %d warnings", warnings()))
	for range 1000 {
		_, _ = pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte("a")})
	}
	if count := warnings(); count < 100 || count > 200 { // a minute may end meanwhile
		t.Errorf("1,000 requests have caused %d warnings", count)
	}
}
