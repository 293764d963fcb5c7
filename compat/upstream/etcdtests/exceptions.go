package etcdtests

import (
	"path"
	"slices"
	"strings"

	"keelson/compat/harness"
	"keelson/compat/upstream/suite"
)

// names lists tests of either package. In the name of a top-level test, "*" matches any text.
type names []string

func (n names) has(test string) bool {
	return slices.ContainsFunc(n, func(pattern string) bool {
		matched, _ := path.Match(pattern, test)
		return matched
	})
}

// exception explains why some tests or subtests are not run.
type exception struct {
	backends []harness.Kind
	outcome  suite.Outcome
	// checkOnEtcd runs the tests on etcd all the same, to confirm that they do not pass there.
	checkOnEtcd bool
	reason      string
	tests       names
}

var (
	withoutRaft = append([]harness.Kind{harness.Memory}, harness.SQLBackends...)
	onKeelson   = harness.Backends
	everywhere  = append([]harness.Kind{harness.Program}, harness.EtcdAndBackends...)
)

// exceptions lists every test that need not pass, apart from those that needsRaft detects. The first match counts.
var exceptions = []exception{{
	backends: everywhere, outcome: suite.Exception, checkOnEtcd: true,
	reason: "skipped on etcd too: not implemented upstream",
	tests:  names{"TestDowngradeWith*Auth", "TestMoveLeaderWith*Auth", "TestSnapshotWith*Auth"},
}, {
	backends: everywhere, outcome: suite.Exception, checkOnEtcd: true,
	reason: "skipped on etcd too: needs a build with Go failpoints",
	tests: names{"TestDefragNoSpace", "TestFailoverOnDefrag", "TestIssue20271", "TestLeaseRevokeDuringRenew",
		"TestLeaseRevoke_ClientSwitchToOtherMember", "TestLeaseRevoke_IgnoreOldLeader", "TestRecoverSnapshotBackend",
		"TestReproduce17780", "TestReproduce19406", "TestResumeCompactionOnTombstone",
		"TestSnapDBDirSyncErrorRecovery", "TestSnapDBReceiveCrashWindow"},
}, {
	backends: everywhere, outcome: suite.Exception, checkOnEtcd: true,
	reason: "fails on etcd too: reads etcd.conf.yml.sample, which is not in the Go module",
	tests:  names{"TestEtcdExampleConfig"},
}, {
	backends: everywhere, outcome: suite.Exception,
	reason: "not run on etcd either: needs a route to the internet to find the host's address",
	tests:  names{"TestEtcdPeerLocalAddr"},
}, {
	backends: withoutRaft, outcome: suite.NotApplicable,
	reason: "shares a Raft cluster or a data directory with etcd 3.6",
	tests: names{"TestDowngradeUpgrade*", "TestDowngradeCancellation*", "TestMixVersions*", "TestReleaseUpgrade*",
		"TestClusterUpgradeAfterPromotingMembers", "TestV2DeprecationSnapshot*"},
}, {
	backends: withoutRaft, outcome: suite.NotApplicable,
	reason: "works on the files of etcd's data directory",
	tests: names{"TestBreakConsistentIndexNewerThanSnapshot", "TestCompactHashCheck*", "TestCtlV3DefragOffline",
		"TestEtctlutlMigrate", "TestHTTPLivezReadyzHandler/corrupt", "TestIssue6361", "TestRestoreCompactionRevBump"},
}, {
	backends: withoutRaft, outcome: suite.NotApplicable,
	reason: "needs a peer listener or cluster discovery",
	tests:  names{"TestConnectionRejectMessage/reject_peer_connection", "Test*UsingV3Discovery*"},
}, {
	backends: withoutRaft, outcome: suite.NotApplicable,
	reason: "needs a Raft cluster or a membership change",
	tests: names{"TestMemberAdd", "TestMemberRemove", "TestKVGetNoQuorum", "TestCurlV3ClusterOperations",
		"TestCurlV3MaintenanceMoveleader"},
}, {
	backends: withoutRaft, outcome: suite.NotApplicable,
	reason: "expects the cluster and member IDs that etcd derives from the peer URLs",
	tests:  names{"TestCtlV3GetFormat"},
}, {
	backends: []harness.Kind{harness.Memory}, outcome: suite.NotApplicable,
	reason: "expects data to survive a restart",
	tests: names{"TestAuthRevisionConsistency", "TestAuthTestCacheReload", "TestCtlV3LinearizableRead",
		"TestCtlV3SerializableRead"},
}, {
	backends: []harness.Kind{harness.Postgres, harness.MySQL}, outcome: suite.NotApplicable,
	reason: "expects several instances to name the same leader",
	tests: names{"TestWaitLeader_MemberStop", "TestWaitLeader/PeerTLS_and_ClientTLS",
		"TestWaitLeader/PeerAutoTLS_and_ClientAutoTLS", "TestLeaseGrantTimeToLiveExpired/PeerTLS_and_ClientTLS",
		"TestLeaseGrantTimeToLiveExpired/PeerAutoTLS_and_ClientAutoTLS", "TestLeaseGrantKeepAliveOnce/PeerTLS_and_ClientTLS",
		"TestLeaseGrantKeepAliveOnce/PeerAutoTLS_and_ClientAutoTLS"},
}, {
	backends: onKeelson, outcome: suite.Exception,
	reason: "etcd's internals: reads the v2 store's .snap files, which Keelson writes only at cluster version 3.6",
	tests:  names{"TestDowngradeUpgrade*WithSnapshot", "TestV2DeprecationSnapshotMatches"},
}, {
	backends: onKeelson, outcome: suite.Exception,
	reason: "etcd's internals: expects the metrics of the Go runtime, bbolt, the v2 store and the gRPC proxy",
	tests:  names{"TestNoMetricsMissing"},
}, {
	backends: onKeelson, outcome: suite.Exception,
	reason: "etcd's internals: kills a member, then edits its newest keys in the bbolt file; Keelson has them in the WAL",
	tests:  names{"TestHTTPLivezReadyzHandler/corrupt"},
}, {
	backends: onKeelson, outcome: suite.Exception,
	reason: "etcd's internals: expects a restart to resume a paused bbolt compaction; Keelson finishes it before it stops",
	tests:  names{"TestCompactHashCheckDetectCorruptionInterrupt*"},
}, {
	backends: onKeelson, outcome: suite.Exception,
	reason: "expects a start on an older database file to fail; Keelson recovers the later writes from the WAL",
	tests:  names{"TestBreakConsistentIndexNewerThanSnapshot"},
}}

var (
	// slow tests start first and have a longer timeout. --quick omits them.
	slow = names{"TestAuthority", "TestMemberAdd", "TestMemberRemove", "TestVerifyHashKV*", "TestDowngradeUpgrade*",
		"TestDowngradeCancellationAfter*", "TestRuntimeReconfig*", "TestForceNewCluster", "TestHTTP*Handler",
		"TestClusterUpgradeAfterPromotingMembers", "TestCtlV3MemberAddAsLearnerWithOneMemberDown", "TestMixVersions*"}
	// runAlone tests measure latency, or keep the machine busy under a deadline. --quick omits them.
	runAlone = names{"TestKVGet", "TestKVGetStream", "TestWatchDelay*", "TestCurlV3_MaxStreams*_Large", "TestCtlV3AuthFromKeyPerm",
		"TestEtcdHealthyWithTinySnapshotCatchupEntries", "TestCtlV3AuthCertCNWithWithConcurrentOperation"}
	// needsNamespace tests listen on all interfaces, or give a member the address of another host.
	needsNamespace = names{"TestEtcdMultiPeer", "TestEtcdPeer*Auth", "TestEtcdTLSVersion",
		"TestCtlV3MemberAddAsLearnerWithOneMemberDown"}
)

// findException returns a top-level test's exception, if any, and the subtests that it is limited to.
func findException(test string, backend harness.Kind) (*exception, []string) {
	for _, e := range exceptions {
		subtests := slices.DeleteFunc(slices.Clone(e.tests), func(name string) bool {
			return !strings.HasPrefix(name, test+"/")
		})
		if slices.Contains(e.backends, backend) && (e.tests.has(test) || len(subtests) > 0) {
			return &e, subtests
		}
	}
	return nil, nil
}
