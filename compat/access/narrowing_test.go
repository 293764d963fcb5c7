package access

import (
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
)

// A grant of `read` on a prefix succeeded and left `readwrite` in force, if the role also had a permission for the key
// of that name.
func TestNarrowingARoleTakesEffectOrFails(t *testing.T) {
	t.Parallel()
	etcd, keelson := startMixed(t)
	theirs, ours := dialStubs(t, etcd), dialStubs(t, keelson)
	ours.addTenant(ours.anonymous, "app")
	harness.Must(t, errorOf(ours.AuthEnable(ours.anonymous, &pb.AuthEnableRequest{})))
	grantPrefix := func(c *stubClient, access authpb.Permission_Type) error {
		permission := &authpb.Permission{PermType: access, Key: []byte("app"), RangeEnd: []byte("apq")}
		return errorOf(c.RoleGrantPermission(c.login("root"), &pb.AuthRoleGrantPermissionRequest{Name: "app", Perm: permission}))
	}
	harness.Eventually(t, func() error { return grantPrefix(theirs, authpb.Permission_READWRITE) })

	requireText(t, grantPrefix(ours, authpb.Permission_READ), "revoke the permission for the range")
	harness.Must(t, ours.put(ours.login("app"), "app/a"))
	ours.grant(ours.login("root"), "app", authpb.Permission_READ) // the first permission with a key can be narrowed

	revoke := &pb.AuthRoleRevokePermissionRequest{Role: "app", Key: []byte("app"), RangeEnd: []byte("apq")}
	harness.Must(t, errorOf(ours.RoleRevokePermission(ours.login("root"), revoke)))
	harness.Must(t, grantPrefix(ours, authpb.Permission_READ))
	requireText(t, ours.put(ours.login("app"), "app/a"), "permission denied")
	disableAndCompare(t, theirs, ours)
}
