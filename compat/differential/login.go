package differential

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"
)

// as returns a context with the user's latest token from this server, if there is one. The token may be stale.
func (s *side) as(user string) context.Context {
	if s.tokens[user] == "" {
		return context.Background()
	}
	return metadata.AppendToOutgoingContext(context.Background(), "token", s.tokens[user])
}

// login tries the usual password of these users. Both servers must accept or reject each one alike.
func (w *world) login(users ...string) error {
	for _, user := range users {
		if err := w.apply(Step{Request: &pb.AuthenticateRequest{Name: user, Password: usualPassword}}); err != nil {
			return err
		}
	}
	return nil
}

// trackAuth records the effect of a successful request, and renews the credentials that the test relies on.
func (w *world) trackAuth(step Step) error {
	switch request := step.Request.(type) {
	case *pb.AuthRoleGrantPermissionRequest:
		w.gen.grants[request.Name]++
	case *pb.AuthRoleRevokePermissionRequest:
		w.gen.grants[request.Role]--
	case *pb.AuthRoleDeleteRequest:
		delete(w.gen.grants, request.Role)
	case *pb.AuthDisableRequest:
		w.authEnabled = false
	case *pb.AuthUserChangePasswordRequest:
		if request.Name == "root" { // the other users keep their stale tokens
			return w.login("root")
		}
	case *pb.AuthEnableRequest:
		if w.authEnabled {
			return nil
		}
		w.authEnabled = true
		if err := w.settle(); err != nil {
			return err
		}
		w.close() // a stream's token cannot change
		return w.connect()
	}
	return nil
}
