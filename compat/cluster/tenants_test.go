package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"keelson/compat/harness"
)

const loadUser = "app"

// addUser gives a user a role of the same name, which may read and write [key, end). It can be repeated after an error.
func addUser(ctx context.Context, admin *clientv3.Client, name, key, end string) error {
	if _, err := admin.UserAdd(ctx, name, "initial"); err != nil && !errors.Is(err, rpctypes.ErrUserAlreadyExist) {
		return err
	}
	if _, err := admin.RoleAdd(ctx, name); err != nil && !errors.Is(err, rpctypes.ErrRoleAlreadyExist) {
		return err
	}
	_, passwordErr := admin.UserChangePassword(ctx, name, passwordOf(name))
	_, permissionErr := admin.RoleGrantPermission(ctx, name, key, end, clientv3.PermissionType(clientv3.PermReadWrite))
	_, roleErr := admin.UserGrantRole(ctx, name, name)
	return errors.Join(passwordErr, permissionErr, roleErr)
}

func (f *fleet) enableAuth() {
	f.t.Helper()
	f.user = "root"
	f.logIn()
	admin := f.members[0].client
	harness.Retry(f.t, func(ctx context.Context) error {
		err := errors.Join(addUser(ctx, admin, "root", "\x00", "\x00"), addUser(ctx, admin, loadUser, "\x00", "\x00"))
		if err == nil {
			_, err = admin.AuthEnable(ctx)
		}
		return err
	})
	f.logIn()
}

// tenants keeps adding users, each confined to one key, and deleting older ones.
type tenants struct {
	changing sync.Mutex
	newest   atomic.Int64 // the last one that was added completely
	checked  int64
}

func tenantName(number int64) string { return fmt.Sprint("tenant", number) }

func startTenants(l *load) *tenants {
	s := &tenants{}
	l.repeat(300*time.Millisecond, func(ctx context.Context) error {
		s.changing.Lock()
		defer s.changing.Unlock()
		// A request is lost when the leader changes, and check would wait for all of its timeout.
		ctx, cancel := context.WithTimeout(ctx, callLimit/2)
		defer cancel()
		name := tenantName(s.newest.Load() + 1)
		if err := addUser(ctx, l.admin, name, name, ""); err != nil {
			return err
		}
		old := s.newest.Add(1) - 3
		if old < 1 {
			return nil
		}
		_, roleErr := l.admin.RoleDelete(ctx, tenantName(old))
		_, userErr := l.admin.UserDelete(ctx, tenantName(old))
		return errors.Join(roleErr, userErr)
	})
	return s
}

// check waits for a new tenant. Then all members must list the same users and roles, and confine that tenant.
func (s *tenants) check(f *fleet) {
	f.t.Helper()
	harness.Eventually(f.t, func() error {
		if s.newest.Load() == s.checked {
			return errors.New("no tenant has been added since the last check")
		}
		return nil
	})
	s.changing.Lock()
	defer s.changing.Unlock()
	s.checked = s.newest.Load()
	harness.Retry(f.t, func(ctx context.Context) error {
		states := map[string]string{}
		for _, m := range f.members {
			state, listErr := harness.AuthListing(ctx, pb.NewAuthClient(m.client.ActiveConnection()))
			status, err := m.client.AuthStatus(ctx)
			if err := errors.Join(listErr, err, m.confines(ctx, tenantName(s.checked))); err != nil {
				return fmt.Errorf("%s: %w", m.Name, err)
			}
			states[fmt.Sprint(state, "auth revision ", status.AuthRevision)] += m.Name + " "
		}
		if len(states) != 1 {
			return fmt.Errorf("the members' users and roles differ: %v", states)
		}
		return nil
	})
}

// confines checks that the tenant can read its key and cannot write another.
func (m *member) confines(ctx context.Context, tenant string) error {
	conn, err := m.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	login, err := pb.NewAuthClient(conn).Authenticate(ctx, &pb.AuthenticateRequest{Name: tenant, Password: passwordOf(tenant)})
	if err != nil {
		return err
	}
	ctx, kv := metadata.AppendToOutgoingContext(ctx, "token", login.Token), pb.NewKVClient(conn)
	if _, err := kv.Put(ctx, &pb.PutRequest{Key: []byte("denied")}); !errors.Is(err, rpctypes.ErrGRPCPermissionDenied) {
		return fmt.Errorf("a put outside the range of %s returned %v", tenant, err)
	}
	_, err = kv.Range(ctx, &pb.RangeRequest{Key: []byte(tenant)})
	return err
}
