package access

import (
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
)

// Keelson tells who has raised an alarm by a user in the entry's header, whom etcd does not know.
func TestEtcdAppliesTheAlarmOfAFullMember(t *testing.T) {
	t.Parallel()
	etcd, keelson := startMixed(t)
	theirs := dialStubs(t, etcd)
	harness.Must(t, errorOf(theirs.AuthEnable(theirs.anonymous, &pb.AuthEnableRequest{})))
	ours := restart(t, keelson, "--quota-backend-bytes=512Ki")
	large := &pb.PutRequest{Key: []byte("large"), Value: []byte(strings.Repeat("x", 1<<20))}
	requireText(t, errorOf(ours.Put(ours.login("root"), large)), "database space exceeded")
	requireText(t, theirs.put(theirs.login("root"), "key"), "database space exceeded")

	restart(t, keelson)
	harness.Eventually(t, func() error { return theirs.put(theirs.login("root"), "key") })
}

// The alarm ended when its member restarted.
func TestTheAlarmOfAClientFreezesBothKindsOfMember(t *testing.T) {
	t.Parallel()
	etcd, keelson := startMixed(t)
	theirs, ours := dialStubs(t, etcd), dialStubs(t, keelson)
	member := harness.MustValue(ours.Status(ours.anonymous, &pb.StatusRequest{}))(t).Header.MemberId
	for _, raiser := range []*harness.Server{keelson, etcd} {
		alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: member, Alarm: pb.AlarmType_NOSPACE}
		harness.Must(t, errorOf(dialStubs(t, raiser).Alarm(ours.anonymous, alarm)))
		ours = restart(t, keelson)
		requireText(t, ours.put(ours.anonymous, "key"), "database space exceeded")
		requireText(t, theirs.put(theirs.anonymous, "key"), "database space exceeded")
		disableAndCompare(t, theirs, ours)
		alarm.Action = pb.AlarmRequest_DEACTIVATE
		harness.Must(t, errorOf(theirs.Alarm(theirs.anonymous, alarm)))
		harness.Must(t, ours.put(ours.anonymous, "key"))
	}
}
