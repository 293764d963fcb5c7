package peers

import (
	"context"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"keelson/compat/harness"
)

// versions are the etcds that a member of ours may sit beside.
var versions = []string{"etcd", "etcd-3.6"}

// onEach runs a test beside each version.
func onEach(t *testing.T, test func(t *testing.T, binary string)) {
	t.Helper()
	for _, version := range versions {
		t.Run(version, func(t *testing.T) {
			binary, err := harness.Tool(version)
			harness.Must(t, err)
			test(t, binary)
		})
	}
}

// cluster is one etcd, and a member of ours that is added to it.
type cluster struct {
	t      *testing.T
	etcd   *harness.Server
	client *clientv3.Client
	etcdID uint64
	tls    *harness.TLS // between members; nil: plaintext
}

func startEtcd(t *testing.T, binary string) *cluster {
	t.Helper()
	c := &cluster{t: t, etcd: harness.Start(t, harness.Options{Kind: harness.Etcd, Binary: binary})}
	c.connect()
	return c
}

// startSecureEtcd starts one whose members have to prove who they are.
func startSecureEtcd(t *testing.T, binary string) *cluster {
	t.Helper()
	files, err := harness.NewTLS(t.TempDir())
	harness.Must(t, err)
	port, err := harness.FreePort()
	harness.Must(t, err)
	url := fmt.Sprintf("https://127.0.0.1:%d", port)
	etcd := harness.Start(t, harness.Options{Kind: harness.Etcd, Binary: binary, Flags: append(files.PeerFlags(),
		"--listen-peer-urls="+url, "--initial-advertise-peer-urls="+url, "--initial-cluster=default="+url)})
	etcd.PeerURL = url
	c := &cluster{t: t, etcd: etcd, tls: files}
	c.connect()
	return c
}

func (c *cluster) connect() {
	c.t.Helper()
	c.client = harness.Connect(c.t, c.etcd)
}

// addLearner adds a member and starts it.
func (c *cluster) addLearner() *member {
	c.t.Helper()
	port, err := harness.FreePort()
	harness.Must(c.t, err)
	added, err := c.client.MemberAddAsLearner(c.context(), []string{c.scheme() + fmt.Sprintf("://127.0.0.1:%d", port)})
	harness.Must(c.t, err)
	c.etcdID = added.Header.MemberId
	return startMember(c.t, identity{
		id: added.Member.ID, cluster: added.Header.ClusterId, port: port,
		others: map[uint64]string{c.etcdID: c.etcd.PeerURL}, tls: c.tls,
	})
}

func (c *cluster) scheme() string {
	scheme, _, _ := strings.Cut(c.etcd.PeerURL, ":")
	return scheme
}

func (c *cluster) context() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	c.t.Cleanup(cancel)
	return ctx
}

func (c *cluster) put(from, to int) {
	c.t.Helper()
	for i := from; i < to; i++ {
		_, err := c.client.Put(c.context(), fmt.Sprintf("key%d", i), strings.Repeat("v", i*10))
		harness.Must(c.t, err)
	}
}

// awaitAll waits until the member has everything that etcd has committed.
func (c *cluster) awaitAll(m *member) {
	c.t.Helper()
	status, err := c.client.Status(c.context(), c.etcd.ClientURL)
	harness.Must(c.t, err)
	m.await("committed", func(index []uint64) bool { return index[0] >= status.RaftIndex })
}

// promote makes the learner a voter.
func (c *cluster) promote(m *member) {
	c.t.Helper()
	harness.Retry(c.t, func(ctx context.Context) error {
		_, err := c.client.MemberPromote(ctx, m.id)
		return err
	})
}

func follows(id uint64) func([]uint64) bool {
	return func(leader []uint64) bool { return leader[0] == id }
}

func anything([]uint64) bool { return true }

// A member of ours learns, votes, leads, hands over and is removed. With two voters nothing is committed that
// both do not have, whoever leads; and etcd ends on the first byte between members that it cannot read.
func TestMemberTakesPart(t *testing.T) { onEach(t, memberTakesPart) }

func memberTakesPart(t *testing.T, binary string) {
	c := startEtcd(t, binary)
	c.put(0, 20)
	ours := c.addLearner()
	ours.await("leader", follows(c.etcdID))
	c.put(20, 40)
	c.awaitAll(ours)
	c.promote(ours)
	c.put(40, 60)

	// What it proposes and reads goes to the leader.
	proposal, err := proto.Marshal(&pb.InternalRaftRequest{
		Header: &pb.RequestHeader{ID: 1}, Put: &pb.PutRequest{Key: []byte("from"), Value: []byte("ours")},
	})
	harness.Must(t, err)
	ours.tell("propose " + hex.EncodeToString(proposal))
	harness.Await(t, "the proposal is applied", func() bool {
		answer, err := c.client.Get(c.context(), "from")
		harness.Must(t, err)
		return len(answer.Kvs) > 0 && string(answer.Kvs[0].Value) == "ours"
	})
	ours.tell("read")
	ours.await("read", anything)

	_, err = c.client.MoveLeader(c.context(), ours.id)
	harness.Must(t, err)
	ours.await("leader", follows(ours.id))
	c.put(60, 160)
	answer, err := c.client.Get(c.context(), "key", clientv3.WithPrefix())
	harness.Must(t, err)
	if answer.Count != 160 {
		t.Errorf("%d keys", answer.Count)
	}

	ours.tell(fmt.Sprintf("transfer %x", c.etcdID))
	ours.await("leader", follows(c.etcdID))
	c.put(160, 180)
	harness.Retry(c.t, func(ctx context.Context) error {
		_, err := c.client.MemberRemove(ctx, ours.id)
		return err
	})
	ours.await("removed", anything)
	c.put(180, 200)
}

// etcd no longer has the first entries after some hundred writes: a new member gets its database file, and what
// came after that.
func TestMemberGetsASnapshot(t *testing.T) { onEach(t, memberGetsASnapshot) }

func memberGetsASnapshot(t *testing.T, binary string) {
	c := startEtcd(t, binary)
	c.put(0, 250)
	ours := c.addLearner()
	ours.await("snapshot", func(numbers []uint64) bool {
		const page = 4096
		return numbers[0] > 200 && numbers[1] > 4*page && numbers[1]%page == 0
	})
	c.put(250, 270)
	c.awaitAll(ours)
	c.promote(ours)
	c.put(270, 290)
}

// The same over TLS, where each end asks the other for a certificate.
func TestMembersProveWhoTheyAre(t *testing.T) { onEach(t, membersProveWhoTheyAre) }

func membersProveWhoTheyAre(t *testing.T, binary string) {
	c := startSecureEtcd(t, binary)
	c.put(0, 250)
	ours := c.addLearner()
	ours.await("snapshot", anything)
	c.promote(ours)
	c.put(250, 270)
	_, err := c.client.MoveLeader(c.context(), ours.id)
	harness.Must(t, err)
	c.put(270, 290)
}

// Both ends find each other again.
func TestEtcdRestarts(t *testing.T) { onEach(t, etcdRestarts) }

func etcdRestarts(t *testing.T, binary string) {
	c := startEtcd(t, binary)
	ours := c.addLearner()
	ours.await("leader", follows(c.etcdID))
	harness.Must(t, c.etcd.Restart())
	c.put(0, 20)
	c.awaitAll(ours)
}
