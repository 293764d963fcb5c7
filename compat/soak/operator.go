package soak

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

func restartAll(r *round) {
	for _, m := range r.members {
		r.stop(m, m.terminate)
		r.start(m)
	}
}

func moveLeader(r *round) {
	to := r.others(r.leader())[r.random.IntN(r.size-1)]
	request := &pb.MoveLeaderRequest{TargetID: r.status(to).Header.MemberId}
	r.retry(to.Name+" gets the leadership", func(ctx context.Context) error {
		_, err := r.leader().maintenance.MoveLeader(ctx, request)
		return err
	})
}

func defragment(r *round) {
	m := r.anyone()
	r.retry(m.Name+" defragments", func(ctx context.Context) error {
		_, err := m.maintenance.Defragment(ctx, &pb.DefragmentRequest{})
		if r.tightVolume && r.foreignReader && strings.Contains(fmt.Sprint(err), "failed to reclaim space") {
			return nil // no copy fits, and a reader forbids working in place
		}
		return err
	})
}

// replaceMember loses a member's disk. The new member joins as a learner, at the same URLs.
func replaceMember(r *round) {
	m := r.victim()
	id, by := r.status(m).Header.MemberId, r.others(m)[0]
	r.checkPlaintext()
	r.stop(m, m.kill)
	r.loseDisk(m)
	r.retry(m.Name+" is removed", func(ctx context.Context) error {
		_, err := by.cluster.MemberRemove(ctx, &pb.MemberRemoveRequest{ID: id})
		return unless(err, rpctypes.ErrGRPCMemberNotFound)
	})
	r.retry(m.Name+" is added", func(ctx context.Context) error {
		_, err := by.cluster.MemberAdd(ctx, &pb.MemberAddRequest{PeerURLs: []string{m.PeerURL}, IsLearner: true})
		return unless(err, rpctypes.ErrGRPCPeerURLExist)
	})
	// The new member compares its flags with the member list of any peer.
	r.awaitProgress(2, r.others(m)...)
	m.Flags = append(m.Flags, "--initial-cluster-state=existing")
	r.start(m)
	promote := &pb.MemberPromoteRequest{ID: r.status(m).Header.MemberId}
	r.retry(m.Name+" is promoted", func(ctx context.Context) error {
		_, err := r.leader().cluster.MemberPromote(ctx, promote)
		return unless(err, rpctypes.ErrGRPCMemberNotLearner)
	})
}

func (r *round) keyFile() string { return filepath.Join(r.dir, "encryption.yaml") }

func (r *round) configureKeys(keys ...string) {
	r.must(harness.WriteEncryptionConfig(r.keyFile(), "all: true", keys...))
}

// rotateKeys replaces the key encryption key and the data encryption keys, and kills a member in the middle.
func rotateKeys(r *round) {
	key := fmt.Sprint("key", len(r.keys))
	r.keys = slices.Insert(r.keys, 0, key)
	r.configureKeys(r.keys...)
	for _, m := range r.members {
		r.retry(m.Name+" rotates its data encryption keys", func(ctx context.Context) error {
			_, err := r.commandAt(ctx, m, "encryption", "rotate", "--cluster=false")
			return err
		})
	}
	kill(r)
	for _, m := range r.members {
		r.must(m.AwaitOnlyKey(key, harness.Timeout+recovery))
	}
	r.configureKeys(key)
	r.checkPlaintext()
}

const tenant = "/soak/tenant/"

// enableAuth gives the root role to the clients' certificate, and confines the user "tenant" to a prefix.
func (r *round) enableAuth() {
	auth := pb.NewAuthClient(r.members[0].link.Conn)
	r.retry("authentication is enabled", func(ctx context.Context) error {
		// The errors of a repeated attempt do not matter: what is missing in the end makes a later request fail.
		for _, role := range []string{"root", "tenant"} {
			_, _ = auth.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: role})
		}
		_, err := auth.RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: "tenant",
			Perm: &authpb.Permission{PermType: authpb.Permission_READWRITE, Key: []byte(tenant), RangeEnd: end(tenant)}})
		for user, role := range map[string]string{"root": "root", "client": "root", "tenant": "tenant"} {
			_, _ = auth.UserAdd(ctx, &pb.AuthUserAddRequest{Name: user, Password: "initial"})
			_, granted := auth.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: user, Role: role})
			err = cmp.Or(err, granted)
		}
		if err == nil {
			_, err = auth.AuthEnable(ctx, &pb.AuthEnableRequest{})
		}
		return err
	})
}

// changePassword requires that every member then accepts only the new one, and still confines the user.
func changePassword(r *round) {
	password := linear.Unique("password")
	r.retry("a password is changed", func(ctx context.Context) error {
		_, err := pb.NewAuthClient(r.anyone().link.Conn).UserChangePassword(ctx,
			&pb.AuthUserChangePasswordRequest{Name: "tenant", Password: password})
		return err
	})
	for _, m := range r.members {
		auth := pb.NewAuthClient(m.link.Conn)
		r.retry(m.Name+" confines a user", func(ctx context.Context) error {
			if _, err := auth.Authenticate(ctx, &pb.AuthenticateRequest{Name: "tenant", Password: "initial"}); err == nil {
				return harness.Permanent(errors.New("it accepts an old password"))
			}
			login, err := auth.Authenticate(ctx, &pb.AuthenticateRequest{Name: "tenant", Password: password})
			if err != nil {
				return err
			}
			ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, login.Token)
			_, denied := m.KV.Range(ctx, &pb.RangeRequest{Key: keyOf(ballast, 0)})
			if denied == nil {
				return harness.Permanent(errors.New("the user reads outside of its prefix"))
			}
			_, err = m.KV.Range(ctx, &pb.RangeRequest{Key: keyOf(tenant, 0)})
			return cmp.Or(err, unless(denied, rpctypes.ErrGRPCPermissionDenied))
		})
	}
}
