package main

import (
	"context"
	"errors"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// authenticatedName is the name of this part for -only, and of the server that has auth enabled.
const authenticatedName = "authenticated"

// authenticated compares the requests of a user that is confined to a prefix with anonymous ones, on two Keelsons.
func authenticated(size sizes) (bool, error) {
	r := newRunner([]contender{
		{"anonymous", harness.Options{Kind: harness.Native}, nil},
		{authenticatedName, harness.Options{Kind: harness.Native, Flags: []string{"--auth-token=" + *authToken}}, nil},
	}, []phase{{"create", settledInAll(runCreate)}, {"get", runGet}}, []goal{
		{"create", "authenticated create: CPU us", cpuOf, atMost(1.15)},
		{"get", "authenticated get: CPU us", cpuOf, atMost(1.15)},
	})
	r.prepare = func(targets []*target) error { return logIn(targets[1]) }
	return r.compareVariants(authenticatedName, "Authentication", size)
}

// logIn enables auth and replaces the target's connections with those of a user without the root role.
func logIn(t *target) error {
	const user, password = "apiserver", "password"
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	admin := t.client(0)
	errorOf := func(_ any, err error) error { return err }
	err := errors.Join(
		errorOf(admin.UserAdd(ctx, "root", password)),
		errorOf(admin.UserGrantRole(ctx, "root", "root")),
		errorOf(admin.UserAdd(ctx, user, password)),
		errorOf(admin.RoleAdd(ctx, user)),
		errorOf(admin.RoleGrantPermission(ctx, user, writePrefix, clientv3.GetPrefixRangeEnd(writePrefix),
			clientv3.PermissionType(clientv3.PermReadWrite))),
		errorOf(admin.UserGrantRole(ctx, user, user)),
		errorOf(admin.AuthEnable(ctx)))
	if err != nil {
		return err
	}
	t.disconnect()
	for range connections {
		client, err := clientv3.New(clientv3.Config{
			Endpoints: []string{t.server.ClientURL}, DialTimeout: callTimeout, Username: user, Password: password})
		if err != nil {
			return err
		}
		t.clients = append(t.clients, client)
	}
	return nil
}
