// Package released opens the stores that released versions wrote (tests/released): a later version must
// find in them what its users had.
package released

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"

	"keelson/compat/harness"
)

const limit = 60 * time.Second

var first = []byte{0} // with itself as the end: all keys

// View is all that clients see of a store, a line each, so that files hold it and differences are read.
func View(s *harness.Server) ([]string, error) {
	conn, err := s.Dial()
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	v := &viewer{ctx: ctx, conn: conn}
	for _, part := range []func() error{v.hashes, v.keys, v.leases, v.members, v.longRoles, v.history} {
		if err := part(); err != nil {
			return nil, err
		}
	}
	return v.lines, nil
}

type viewer struct {
	ctx                 context.Context
	conn                *grpc.ClientConn
	revision, compacted int64
	lines               []string
}

func (v *viewer) say(format string, values ...any) {
	v.lines = append(v.lines, fmt.Sprintf(format, values...))
}

// hashes asks for the newest revision and for one in the middle of what is kept.
func (v *viewer) hashes() error {
	maintenance := pb.NewMaintenanceClient(v.conn)
	newest, err := maintenance.HashKV(v.ctx, &pb.HashKVRequest{})
	if err != nil {
		return err
	}
	v.revision, v.compacted = newest.HashRevision, newest.CompactRevision
	v.say("revision %d, compacted at %d", v.revision, v.compacted)
	for _, revision := range []int64{(v.compacted + v.revision) / 2, v.revision} {
		answer, err := maintenance.HashKV(v.ctx, &pb.HashKVRequest{Revision: revision})
		if err != nil {
			return err
		}
		v.say("HashKV at %d: %d", revision, answer.Hash)
	}
	return nil
}

// keys lists those of today and of an old revision.
func (v *viewer) keys() error {
	for _, revision := range []int64{(v.compacted + v.revision) / 2, v.revision} {
		answer, err := pb.NewKVClient(v.conn).Range(v.ctx, &pb.RangeRequest{Key: first, RangeEnd: first, Revision: revision})
		if err != nil {
			return err
		}
		v.say("at %d there are %d keys", revision, answer.Count)
		for _, kv := range answer.Kvs {
			v.say("  %s", text(kv))
		}
	}
	return nil
}

func (v *viewer) leases() error {
	client := pb.NewLeaseClient(v.conn)
	all, err := client.LeaseLeases(v.ctx, &pb.LeaseLeasesRequest{})
	if err != nil {
		return err
	}
	slices.SortFunc(all.Leases, func(a, b *pb.LeaseStatus) int { return int(a.ID - b.ID) })
	for _, lease := range all.Leases {
		answer, err := client.LeaseTimeToLive(v.ctx, &pb.LeaseTimeToLiveRequest{ID: lease.ID, Keys: true})
		if err != nil {
			return err
		}
		slices.SortFunc(answer.Keys, slices.Compare)
		v.say("lease %d of %d s with %q", lease.ID, answer.GrantedTTL, answer.Keys)
	}
	return nil
}

func (v *viewer) members() error {
	answer, err := pb.NewClusterClient(v.conn).MemberList(v.ctx, &pb.MemberListRequest{Linearizable: true})
	if err != nil {
		return err
	}
	v.say("cluster %x", answer.Header.ClusterId)
	for _, m := range answer.Members {
		v.say("member %x %q, peers %q, clients %q, learner %t", m.ID, m.Name, m.PeerURLs, m.ClientURLs, m.IsLearner)
	}
	alarms, err := pb.NewMaintenanceClient(v.conn).Alarm(v.ctx, &pb.AlarmRequest{})
	if err != nil {
		return err
	}
	v.say("alarms %v", alarms.Alarms)
	return nil
}

// maxRowKey is the longest key that an SQL store keeps in a row of its own (docs/formats/sql_tables.md).
const maxRowKey = 2600

func (v *viewer) longRoles() error {
	answer, err := pb.NewAuthClient(v.conn).RoleList(v.ctx, &pb.AuthRoleListRequest{})
	for _, role := range answer.GetRoles() {
		if len(role) > maxRowKey {
			v.say("role with a name of %d bytes", len(role))
		}
	}
	return err
}

// history watches all that is kept.
func (v *viewer) history() error {
	ctx, cancel := context.WithCancel(v.ctx)
	defer cancel()
	stream, err := pb.NewWatchClient(v.conn).Watch(ctx)
	if err != nil {
		return err
	}
	create := &pb.WatchCreateRequest{Key: first, RangeEnd: first, StartRevision: v.compacted + 1, PrevKv: true}
	if err := stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}); err != nil {
		return err
	}
	for seen := v.compacted; seen < v.revision; {
		answer, err := stream.Recv()
		if err != nil {
			return err
		}
		if answer.Canceled {
			return fmt.Errorf("the watch was cancelled: %s", answer.CancelReason)
		}
		for _, event := range answer.Events {
			seen = event.Kv.ModRevision
			v.say("%s %s before %s", event.Type, text(event.Kv), text(event.PrevKv))
		}
	}
	return nil
}

func text(kv *mvccpb.KeyValue) string {
	if kv == nil {
		return "none"
	}
	value := fmt.Sprintf("%q", kv.Value)
	if len(kv.Value) > 60 {
		value = fmt.Sprintf("%d bytes of SHA-256 %.8x", len(kv.Value), sha256.Sum256(kv.Value))
	}
	return fmt.Sprintf("%q = %s, created %d, changed %d, version %d, lease %d", kv.Key, value, kv.CreateRevision,
		kv.ModRevision, kv.Version, kv.Lease)
}

// Difference is "" between equal views, else the first line in which they differ.
func Difference(wanted, found []string) string {
	for i := range max(len(wanted), len(found)) {
		var want, got string
		if i < len(wanted) {
			want = wanted[i]
		}
		if i < len(found) {
			got = found[i]
		}
		if want != got {
			return fmt.Sprintf("line %d is\n%s\nin place of\n%s", i+1, got, want)
		}
	}
	return ""
}

// Lines are those of a file.
func Lines(text []byte) []string { return strings.Split(strings.TrimSuffix(string(text), "\n"), "\n") }
