package harness

import (
	"context"
	"errors"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// AuthListing returns whether auth is enabled and all users, roles and permissions, as text to compare between servers.
func AuthListing(ctx context.Context, client pb.AuthClient) (string, error) {
	status, statusErr := client.AuthStatus(ctx, &pb.AuthStatusRequest{})
	users, usersErr := client.UserList(ctx, &pb.AuthUserListRequest{})
	roles, rolesErr := client.RoleList(ctx, &pb.AuthRoleListRequest{})
	if err := errors.Join(statusErr, usersErr, rolesErr); err != nil {
		return "", err
	}
	out := fmt.Sprintln("enabled", status.Enabled)
	for _, name := range users.Users {
		user, err := client.UserGet(ctx, &pb.AuthUserGetRequest{Name: name})
		if err != nil {
			return "", err
		}
		out += fmt.Sprintln("user", name, user.Roles)
	}
	for _, name := range roles.Roles {
		role, err := client.RoleGet(ctx, &pb.AuthRoleGetRequest{Role: name})
		if err != nil {
			return "", err
		}
		out += fmt.Sprintln("role", name, role.Perm)
	}
	return out, nil
}
