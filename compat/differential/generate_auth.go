package differential

import (
	"cmp"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// usualPassword is always root's, so that the test cannot lock itself out.
const usualPassword = "usual"

// In a role with more permissions, etcd orders those with the same key by an unstable sort. That order decides
// whether a repeated grant adds a permission, and so also whether a range that ends before its start is permitted.
const maxPermissions = 12

// names are those of both users and roles. Watch stream i belongs to user i.
var names = []string{"root", "a", "b", "c"}

// The range that authSetup grants to every role.
const setupKey, setupEnd = "k", "k3"

// authSetup creates every user with a role, and enables authentication.
func authSetup() (steps []Step) {
	for i, name := range names {
		permission := &authpb.Permission{PermType: authpb.Permission_Type(i % 3), Key: []byte(setupKey), RangeEnd: []byte(setupEnd)}
		steps = append(steps,
			Step{Request: &pb.AuthUserAddRequest{Name: name, Password: usualPassword}},
			Step{Request: &pb.AuthRoleAddRequest{Name: name}},
			Step{Request: &pb.AuthRoleGrantPermissionRequest{Name: name, Perm: permission}},
			Step{Request: &pb.AuthUserGrantRoleRequest{User: name, Role: name}})
	}
	return append(steps, Step{Request: &pb.AuthEnableRequest{}})
}

// nextWithAuth mixes requests of the Auth service into the operations, and picks a user for each.
func (g *generator) nextWithAuth() (step Step) {
	switch {
	case len(g.queued) > 0:
		step, g.queued = g.queued[0], g.queued[1:]
		return step
	case g.chance(30):
		step = Step{Request: g.authRequest(), User: "root"}
		if g.chance(25) {
			step.User = g.name()
		}
	default:
		if step = g.operation(); step.Request != nil {
			step.User = g.name()
		}
	}
	return step
}

func (g *generator) name() string {
	if g.chance(5) {
		return ""
	}
	return names[g.random.IntN(len(names))]
}

func (g *generator) authRequest() proto.Message {
	switch n := g.random.IntN(100); {
	case n < 1:
		return &pb.AuthDisableRequest{}
	case n < 8:
		return &pb.AuthEnableRequest{}
	case n < 12:
		return &pb.AuthStatusRequest{}
	case n < 60:
		return g.userRequest(g.name())
	default:
		return g.roleRequest(g.name())
	}
}

func (g *generator) userRequest(user string) proto.Message {
	password := usualPassword
	if user != "root" && g.chance(15) {
		password = []string{"", "other"}[g.random.IntN(2)]
	}
	switch n := g.random.IntN(50); {
	case n < 20:
		return &pb.AuthenticateRequest{Name: user, Password: password}
	case n < 28:
		return &pb.AuthUserAddRequest{Name: user, Password: password,
			Options: &authpb.UserAddOptions{NoPassword: user != "root" && g.chance(10)}}
	case n < 29:
		return &pb.AuthUserDeleteRequest{Name: user}
	case n < 32:
		return &pb.AuthUserChangePasswordRequest{Name: user, Password: password}
	case n < 39:
		return &pb.AuthUserGrantRoleRequest{User: user, Role: g.name()}
	case n < 45:
		return &pb.AuthUserRevokeRoleRequest{Name: user, Role: g.name()}
	case n < 49:
		// etcd takes the empty name as an anonymous caller's own, and so fails with another error than Keelson.
		return &pb.AuthUserGetRequest{Name: cmp.Or(user, "unknown")}
	default:
		return &pb.AuthUserListRequest{}
	}
}

// accessFor picks the access of a grant. Unlike etcd, Keelson refuses to narrow the access to a range that shares its
// key with another one of the role, so such a range is only granted again with full access.
func (g *generator) accessFor(role string, key, end []byte) authpb.Permission_Type {
	access := authpb.Permission_Type(g.random.IntN(3))
	id := [2]string{role, string(key)}
	if g.grantedEnds[id] == nil {
		g.grantedEnds[id] = map[string]bool{}
		if string(key) == setupKey {
			g.grantedEnds[id][setupEnd] = true
		}
	}
	ends := g.grantedEnds[id]
	if ends[string(end)] && len(ends) > 1 {
		return authpb.Permission_READWRITE
	}
	ends[string(end)] = true
	return access
}

func (g *generator) roleRequest(role string) proto.Message {
	key, end := g.span()
	switch n := g.random.IntN(40); {
	case n < 5:
		return &pb.AuthRoleAddRequest{Name: role}
	case n < 6 || n < 20 && g.grants[role] >= maxPermissions:
		return &pb.AuthRoleDeleteRequest{Role: role}
	case n < 20:
		return &pb.AuthRoleGrantPermissionRequest{Name: role,
			Perm: &authpb.Permission{PermType: g.accessFor(role, key, end), Key: key, RangeEnd: end}}
	case n < 33:
		return &pb.AuthRoleRevokePermissionRequest{Role: role, Key: key, RangeEnd: end}
	case n < 39:
		return &pb.AuthRoleGetRequest{Role: role}
	default:
		return &pb.AuthRoleListRequest{}
	}
}
