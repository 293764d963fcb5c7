package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"keelson/compat/harness"
)

// TestMembersStopInTurn writes after the writer has stopped. The others used to stop without archiving that.
func TestMembersStopInTurn(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Native, harness.Postgres} {
		for _, killed := range []bool{false, true} {
			t.Run(fmt.Sprint(kind, " killed=", killed), func(t *testing.T) {
				t.Parallel()
				d := newDirectory(t)
				members := serveThree(t, d, kind)
				writer := awaitWriter(t, members)
				others := slices.DeleteFunc(members, func(s *harness.Server) bool { return s == writer })
				if killed {
					writer.Kill()
				} else {
					harness.Must(t, writer.Stop())
				}
				client := connect(t, others[1])
				harness.Retry(t, func(ctx context.Context) error {
					_, err := client.RoleAdd(ctx, fmt.Sprint("role", time.Now().UnixNano()))
					return err
				})
				put(t, client, "late", "")
				harness.MustValue(client.RoleAdd(bounded(t), "last"))(t)
				wanted := readKeys(t, client)
				for _, member := range others {
					harness.Must(t, member.Stop())
				}
				d.unbroken()
				d.verify()
				r := d.expectRestore(harness.Native, wanted)
				harness.Must(t, r.Start())
				harness.MustValue(connect(t, r.Server).RoleGet(bounded(t), "last"))(t)
			})
		}
	}
}

// startThree starts a cluster, or three instances on one database.
func startThree(t *testing.T, options harness.Options) (members []*harness.Server) {
	if options.Kind == harness.Native {
		return harness.StartCluster(t, options, 3)
	}
	for i := range 3 {
		options.Name = fmt.Sprint("instance", i)
		members = append(members, harness.Start(t, options))
		options.Database = members[0].Database
	}
	return members
}

// serveThree starts members that archive only when they start and stop, and waits until each knows the timeline.
func serveThree(t *testing.T, d destination, kind harness.Kind) []*harness.Server {
	members := startThree(t, d.options(kind, "--backup-archive-interval=1h"))
	harness.Await(t, "a timeline at every member", func() bool {
		return !slices.ContainsFunc(members, func(s *harness.Server) bool { return !strings.Contains(s.Log(), "backup timeline") })
	})
	awaitArchived(t, awaitWriter(t, members), 1)
	return members
}

// TestMembersStopTogether stops all members at once while clients write to each.
func TestMembersStopTogether(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	members := serveThree(t, d, harness.Native)
	acknowledged := make([]atomic.Int64, len(members))
	ctx, cancel := context.WithCancel(bounded(t))
	var writers, stops sync.WaitGroup
	for i, member := range members {
		client := connect(t, member)
		writers.Go(func() {
			for ctx.Err() == nil {
				if response, err := client.Put(ctx, member.Name, ""); err == nil {
					acknowledged[i].Store(response.Header.Revision)
				}
			}
		})
	}
	for i, member := range members {
		harness.Await(t, "writes", func() bool { return acknowledged[i].Load() > 20 })
		stops.Go(func() {
			if err := member.Stop(); err != nil {
				t.Error(err)
			}
		})
	}
	stops.Wait()
	cancel()
	writers.Wait()
	r := d.restore(harness.Options{Kind: harness.Native})
	for i := range acknowledged {
		if revision := acknowledged[i].Load(); revision > r.Revision {
			t.Fatalf("revision %d was acknowledged, and %d is restored", revision, r.Revision)
		}
	}
}

// TestClusterStopsWithoutAWriter stops a cluster that has been moved, while its members still wait for one that is known to
// the timeline. That used to leave the last writes out.
func TestClusterStopsWithoutAWriter(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	members := serveThree(t, d, harness.Native)
	for _, member := range members {
		harness.Must(t, member.Stop())
		move(t, member)
	}
	harness.Must(t, harness.StartAll(members...))
	client := connect(t, members[0])
	put(t, client, "late", "")
	wanted := readKeys(t, client)
	for _, member := range members {
		harness.Must(t, member.Stop())
	}
	d.expectRestore(harness.Native, wanted)
}

// TestForcedMemberStops restarts a follower in place as a cluster of its own. Its last writes must not go into the timeline
// of the others.
func TestForcedMemberStops(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	members := serveThree(t, d, harness.Native)
	writer, own := awaitWriter(t, members), d.unbroken().Name
	forced := members[(slices.Index(members, writer)+1)%len(members)]
	harness.Must(t, forced.Stop())
	wanted := readKeys(t, connect(t, writer))
	port := harness.MustValue(harness.FreePort())(t)
	forced.Flags = append(slices.Clone(forced.Flags), "--force-new-cluster", fmt.Sprint("--listen-peer-urls=http://127.0.0.1:", port))
	harness.Must(t, forced.Start())
	put(t, connect(t, forced), "test", "")
	harness.Must(t, forced.Stop())
	d.expectRestore(harness.Native, wanted, "--timeline="+own)
}

// TestStopRightAfterTheStart must not leave changes without a full backup.
func TestStopRightAfterTheStart(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server := harness.Start(t, d.options(harness.SQLite, "--backup-archive-interval=1h"))
	client := connect(t, server)
	put(t, client, "key", "")
	wanted := readKeys(t, client)
	harness.Must(t, server.Stop())
	d.expectRestore(harness.Native, wanted)
}
