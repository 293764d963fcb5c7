package access

import (
	"context"
	"math/rand/v2"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// workload sends random requests, valid or not, to one member.
type workload struct {
	*stubClient
	*rand.Rand
}

var users = []string{"ann", "bob", "cy"}

func (w workload) pick(from ...string) string { return from[w.IntN(len(from))] }

func (w workload) key() []byte { return []byte(string(rune('a'+w.IntN(8))) + w.pick("", "", "\x00")) }

// end makes a single key, an open range, or any range, inverted ones included.
func (w workload) end() []byte {
	return []byte(w.pick("", "", "", "\x00", string(w.key()), string(w.key()), string(w.key())))
}

func (w workload) lease() int64 { return int64(w.IntN(3)) }

func (w workload) grantPermission(ctx context.Context, role string) error {
	permission := &authpb.Permission{PermType: authpb.Permission_Type(w.IntN(4)), Key: w.key(), RangeEnd: w.end()}
	// Above 12 permissions, etcd's order of equal keys is unspecified.
	if granted, err := w.RoleGet(ctx, &pb.AuthRoleGetRequest{Role: role}); err == nil && len(granted.Perm) >= 12 {
		return nil
	}
	if w.IntN(30) == 0 {
		permission = nil
	}
	return errorOf(w.RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: role, Perm: permission}))
}

// changeAuth leaves root's password as it is. REQUIRES: auth is enabled, which protects the rest of root.
func (w workload) changeAuth(ctx context.Context) error {
	user := w.pick(w.pick(users...), w.pick(users...), w.pick("", "root", "dee"))
	role := w.pick("r1", "r1", "r2", "r2", "r3", w.pick("", "r3", "root"))
	switch w.IntN(24) {
	case 0, 1, 2:
		request := &pb.AuthUserAddRequest{Name: user, Password: password}
		if w.IntN(2) == 0 {
			request.Options = &authpb.UserAddOptions{NoPassword: user == "dee"}
		}
		return errorOf(w.UserAdd(ctx, request))
	case 3:
		return errorOf(w.UserDelete(ctx, &pb.AuthUserDeleteRequest{Name: user}))
	case 4, 5:
		return errorOf(w.UserChangePassword(ctx, &pb.AuthUserChangePasswordRequest{Name: w.pick("cy", "dee"),
			Password: w.pick("", password), HashedPassword: w.pick("", "YQ==", "YR=\n=", "YQ", "YWI=YQ==", "Y===", "YW I=")}))
	case 6, 7, 8, 9:
		return errorOf(w.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: user, Role: role}))
	case 10:
		return errorOf(w.UserRevokeRole(ctx, &pb.AuthUserRevokeRoleRequest{Name: user, Role: w.pick(role, "root")}))
	case 11, 12:
		return errorOf(w.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: role}))
	case 13:
		return errorOf(w.RoleDelete(ctx, &pb.AuthRoleDeleteRequest{Role: role}))
	case 14, 15:
		return errorOf(w.RoleRevokePermission(ctx, &pb.AuthRoleRevokePermissionRequest{Role: role, Key: w.key(), RangeEnd: w.end()}))
	default:
		return w.grantPermission(ctx, role)
	}
}

func (w workload) putRequest() *pb.PutRequest {
	return &pb.PutRequest{Key: w.key(), Lease: w.lease(), PrevKv: w.IntN(4) == 0}
}

func (w workload) deleteRequest() *pb.DeleteRangeRequest {
	return &pb.DeleteRangeRequest{Key: w.key(), RangeEnd: w.end(), PrevKv: w.IntN(4) == 0}
}

// txn is a put that takes effect if one more comparison or operation is permitted too.
func (w workload) txn() *pb.TxnRequest {
	txn := &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: w.putRequest()}}}}
	switch w.IntN(4) {
	case 0:
		txn.Compare = []*pb.Compare{{Key: w.key(), RangeEnd: w.end()}}
		txn.Failure = txn.Success
	case 1:
		txn.Failure = []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: w.key(), RangeEnd: w.end()}}}}
	case 2:
		txn.Failure = []*pb.RequestOp{{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: w.deleteRequest()}}}
	default:
		txn.Failure = []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: w.txn()}}}
	}
	return txn
}

func (w workload) write(ctx context.Context) error {
	switch w.IntN(12) {
	case 0, 1:
		return errorOf(w.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: 1 + w.lease(), TTL: 3600}))
	case 2:
		return errorOf(w.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: w.lease()}))
	case 3:
		return errorOf(w.DeleteRange(ctx, w.deleteRequest()))
	case 4, 5:
		return errorOf(w.Put(ctx, w.putRequest()))
	default:
		return errorOf(w.Txn(ctx, w.txn()))
	}
}
