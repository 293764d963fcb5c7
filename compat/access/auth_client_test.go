// The files auth_* check that users, roles and the enabled state travel with a store: in a cluster with etcd, through
// snapshots and migrations, and from a release that did not enforce them. They also test the CLI's credentials.

package access

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"keelson/compat/harness"
)

const (
	password       = "s3cr:et"
	fastHashes     = "--bcrypt-cost=4"
	userEmptyError = "rpc error: code = InvalidArgument desc = etcdserver: user name is empty"
)

var etcdOptions = harness.Options{Kind: harness.Etcd, Flags: []string{fastHashes, "--unsafe-no-fsync"}}

// stubClient uses the generated stubs, so nothing is retried and nobody logs in behind the test's back.
type stubClient struct {
	pb.KVClient
	pb.AuthClient
	pb.LeaseClient
	pb.WatchClient
	pb.MaintenanceClient
	t         *testing.T
	conn      *grpc.ClientConn
	anonymous context.Context
}

func dialStubs(t *testing.T, server *harness.Server) *stubClient {
	conn := harness.MustDial(t, server)
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	t.Cleanup(cancel)
	return &stubClient{pb.NewKVClient(conn), pb.NewAuthClient(conn), pb.NewLeaseClient(conn), pb.NewWatchClient(conn),
		pb.NewMaintenanceClient(conn), t, conn, ctx}
}

func errorOf(_ any, err error) error { return err }

func requireText(t *testing.T, got any, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		t.Fatalf("got %q, want %q", fmt.Sprint(got), want)
	}
}

// login returns a context with the user's token, or an anonymous one if the user cannot log in.
func (c *stubClient) login(user string) context.Context { return c.loginWith(user, password) }

func (c *stubClient) loginWith(user, secret string) context.Context {
	response, err := c.Authenticate(c.anonymous, &pb.AuthenticateRequest{Name: user, Password: secret})
	if err != nil {
		return c.anonymous
	}
	return metadata.AppendToOutgoingContext(c.anonymous, "token", response.Token)
}

// addRoot brings a new store to auth revision 3.
func (c *stubClient) addRoot() {
	harness.Must(c.t, errorOf(c.UserAdd(c.anonymous, &pb.AuthUserAddRequest{Name: "root", Password: password})))
	harness.Must(c.t, errorOf(c.UserGrantRole(c.anonymous, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})))
}

// addTenant adds a user with a role of the same name, which may read and write the key of that name.
func (c *stubClient) addTenant(ctx context.Context, name string) {
	c.t.Helper()
	harness.Must(c.t, errorOf(c.UserAdd(ctx, &pb.AuthUserAddRequest{Name: name, Password: password})))
	harness.Must(c.t, errorOf(c.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: name})))
	c.grant(ctx, name, authpb.Permission_READWRITE)
	harness.Must(c.t, errorOf(c.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: name, Role: name})))
}

func (c *stubClient) grant(ctx context.Context, tenant string, access authpb.Permission_Type) {
	c.t.Helper()
	permission := &authpb.Permission{PermType: access, Key: []byte(tenant)}
	harness.Must(c.t, errorOf(c.RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: tenant, Perm: permission})))
}

// expectConfined checks that the tenant's password works, for its own key only. It changes no key.
func (c *stubClient) expectConfined(tenant, secret string) {
	c.t.Helper()
	ctx := c.loginWith(tenant, secret)
	harness.Must(c.t, errorOf(c.Range(ctx, &pb.RangeRequest{Key: []byte(tenant)})))
	requireText(c.t, c.put(ctx, "denied"), "permission denied")
	requireText(c.t, errorOf(c.Authenticate(c.anonymous, &pb.AuthenticateRequest{Name: tenant})), "authentication failed")
	c.expectRejected()
}

// contents returns the users, roles and HashKV.
func (c *stubClient) contents(root context.Context) string {
	c.t.Helper()
	listing, err := harness.AuthListing(root, c)
	harness.Must(c.t, err)
	hash, err := c.HashKV(root, &pb.HashKVRequest{})
	harness.Must(c.t, err)
	return fmt.Sprintln(listing, "HashKV", hash.Hash)
}

// enable returns root's context.
func (c *stubClient) enable() context.Context {
	harness.Eventually(c.t, func() error { return errorOf(c.AuthEnable(c.login("root"), &pb.AuthEnableRequest{})) })
	return c.login("root")
}

func (c *stubClient) put(ctx context.Context, key string) error {
	return errorOf(c.Put(ctx, &pb.PutRequest{Key: []byte(key)}))
}

// hasKeys returns an error unless the store holds exactly these keys, separated by spaces.
func (c *stubClient) hasKeys(ctx context.Context, want string) error {
	response, err := c.Range(ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
	if err != nil {
		return err
	}
	var keys []string
	for _, kv := range response.Kvs {
		keys = append(keys, string(kv.Key))
	}
	if strings.Join(keys, " ") != want {
		return fmt.Errorf("got the keys %q, want %q", keys, want)
	}
	return nil
}

func (c *stubClient) expectRejected() {
	c.t.Helper()
	requireText(c.t, c.hasKeys(c.anonymous, ""), userEmptyError)
	requireText(c.t, c.put(c.anonymous, "rejected"), userEmptyError)
}

// restart kills the server, so that it replays its log.
func restart(t *testing.T, server *harness.Server, flags ...string) *stubClient {
	t.Helper()
	server.Kill()
	server.Flags = append([]string{fastHashes}, flags...)
	harness.Must(t, server.Start())
	return dialStubs(t, server)
}

// replaceByKeelson makes the next start on an etcd's data directory one of Keelson.
func replaceByKeelson(t *testing.T, server *harness.Server) {
	harness.Must(t, server.Stop())
	binary, err := harness.KeelsonBinary()
	harness.Must(t, err)
	server.Kind, server.Binary = harness.Native, binary
}
