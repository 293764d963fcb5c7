package monitoring

import (
	"fmt"
	"slices"
	"strings"
)

var (
	warning  = []string{"warning"}
	critical = []string{"critical"}
	both     = []string{"warning", "critical"}
)

// These mark instance "a" as one on a SQL backend, and as one that has finished starting.
const (
	sql     = "keelson_sql_reloads_total 0"
	started = `etcd_server_id{server_id="1"} 1`
)

// fires is a case that raises the alert. `labels` is like "instance=a To=2".
func fires(alert string, severities []string, labels, description string, series ...string) ruleCase {
	c := quiet(alert, series...)
	c.severities, c.description, c.labels = severities, description, map[string]string{}
	for label := range strings.FieldsSeq(labels) {
		name, value, _ := strings.Cut(label, "=")
		c.labels[name] = value
	}
	return c
}

func quiet(alert string, series ...string) ruleCase {
	return ruleCase{alert: "Keelson" + alert, series: series}
}

// latency is a histogram whose observations all lie between `low` and twice that, followed by the `other` series.
func latency(name, labels string, low float64, other ...string) []string {
	return append([]string{
		fmt.Sprintf(`%s_bucket{le="%g",%s} +0`, name, low, labels),
		fmt.Sprintf(`%s_bucket{le="%g",%s} +60`, name, 2*low, labels),
		fmt.Sprintf(`%s_bucket{le="+Inf",%s} +60`, name, labels),
	}, other...)
}

// calls are 1,000 Txn calls per minute, of which `count` end with `code`.
func calls(code string, count int) []string {
	const series = `grpc_server_handled_total{grpc_method="Txn",grpc_type="unary",grpc_code="%s"} +%d`
	return []string{fmt.Sprintf(series, code, count), fmt.Sprintf(series, "OK", 1000-count)}
}

const (
	a           = "instance=a"
	fsync       = "etcd_disk_wal_fsync_duration_seconds"
	commit      = "etcd_disk_backend_commit_duration_seconds"
	request     = "etcd_server_request_duration_seconds"
	roundTrip   = "etcd_network_peer_round_trip_time_seconds"
	memoryLimit = "keelson_memory_limit_bytes 10000"
	quota       = "keelson_backend_quota_bytes 1000"
	certificate = `keelson_certificate_expiry_timestamp_seconds{usage="peer",file="p.crt"} `
)

var ruleCases = slices.Concat(availabilityCases, requestCases, spaceCases, diskCases, sqlCases, backupCases, securityCases)

var availabilityCases = []ruleCase{
	fires("MemberDown", warning, a, "Prometheus cannot scrape a.", "up 0", `up{instance="b"} 1`),
	quiet("MemberDown", "up 1", `up{job="node"} 0`),
	quiet("MemberDown", "up 1+0x6 0+0x9"), // a restart

	fires("AllMembersDown", critical, "namespace=x", "Prometheus cannot scrape any member of keelson.",
		`up{namespace="x"} 0`, `up{namespace="x",instance="b"} 0`, `up{namespace="y"} 1`),
	quiet("AllMembersDown", "up 0", `up{instance="b"} 1`),

	fires("TargetsMissing", critical, "", "Service discovery finds no member of keelson.",
		"up 1+0x1 stale", `up{job="keelson-events"} 1`),
	fires("TargetsMissing", critical, "job=", "Service discovery finds no member of any Keelson job.", `up{job="node"} 1`),
	quiet("TargetsMissing", "up 1+0x1 stale", `up{instance="b"} 1`),

	fires("MemberStuckStarting", warning, a, "a runs but does not serve clients yet.", "up 1"),
	quiet("MemberStuckStarting", "up 1", started, `up{instance="b"} 0`),

	fires("AllMembersStarting", critical, "", "Members of keelson run, but none serves clients yet.",
		"up 1", `up{instance="b"} 0`, `etcd_server_id{job="keelson-events",server_id="1"} 1`),
	quiet("AllMembersStarting", "up 1", started, `up{instance="b"} 1`),
	quiet("AllMembersStarting", "up 0"),

	fires("NoLeader", critical, a, "a has no leader and rejects writes and linearizable reads.", "etcd_server_has_leader 0", started),
	quiet("NoLeader", "etcd_server_has_leader 1", started),
	quiet("NoLeader", "etcd_server_has_leader 0", started, sql),
	quiet("NoLeader", "etcd_server_has_leader 0"), // loading its data

	fires("QuorumLost", critical, "", "No running member of keelson has a leader.",
		"etcd_server_has_leader 0", `etcd_server_has_leader{instance="b"} 0`),
	quiet("QuorumLost", "etcd_server_has_leader 0", `etcd_server_has_leader{instance="b"} 1`),
	quiet("QuorumLost", "etcd_server_has_leader 0", sql),

	fires("PeerUnreachable", warning, a+" Local=1 Remote=2", "a has no connection to member 2.",
		`etcd_network_active_peers{Local="1",Remote="2"} 0`, `etcd_network_known_peers{Local="1",Remote="2"} 1`),
	quiet("PeerUnreachable", `etcd_network_active_peers{Local="1",Remote="2"} 1`,
		`etcd_network_known_peers{Local="1",Remote="2"} 1`, `etcd_network_active_peers{Local="1",Remote="removed"} 0`),

	fires("FrequentLeaderChanges", warning, "", "keelson had 6 leader changes in 15 minutes.",
		"etcd_server_leader_changes_seen_total 0+2x3 6+0x20"),
	quiet("FrequentLeaderChanges", "etcd_server_leader_changes_seen_total 0+1x3 3+0x20"), // a rolling restart
	quiet("FrequentLeaderChanges", "etcd_server_leader_changes_seen_total +2", sql),

	fires("LateHeartbeats", warning, a, "a sent 30 late heartbeats in 5 minutes.", "etcd_server_heartbeat_send_failures_total +6"),
	quiet("LateHeartbeats", "etcd_server_heartbeat_send_failures_total +1"),

	fires("SlowPeerNetwork", warning, a+" To=2", "The p99 round trip from a to member 2 is 199ms.",
		latency(roundTrip, `To="2"`, 0.1)...),
	quiet("SlowPeerNetwork", latency(roundTrip, `To="2"`, 0.05)...),
}

var requestCases = []ruleCase{
	fires("FailedRequests", warning, a+" grpc_method=Txn", "2% of Txn calls on a fail.", calls("Unavailable", 20)...),
	fires("FailedRequests", both, a+" grpc_method=Txn", "10% of Txn calls on a fail.", calls("DeadlineExceeded", 100)...),
	quiet("FailedRequests", calls("Unavailable", 5)...),
	quiet("FailedRequests", calls("Canceled", 500)...),
	quiet("FailedRequests", `grpc_server_handled_total{grpc_method="MemberPromote",grpc_code="FailedPrecondition"} +60`),

	fires("FailedProposals", warning, a, "2 writes per second on a are rejected or time out.",
		"etcd_server_proposals_failed_total +120"),
	quiet("FailedProposals", "etcd_server_proposals_failed_total 0+0x3 500+0x30"), // one election

	fires("SlowWrites", warning, a, "The p99 write latency on a is 398ms.", latency(request, `type="Txn"`, 0.2)...),
	quiet("SlowWrites", latency(request, `type="Txn"`, 0.1)...),
	quiet("SlowWrites", latency(request, `type="Range"`, 1)...),

	fires("SlowReads", warning, a, "The p99 read latency on a is 796ms.", latency(request, `type="Range"`, 0.4)...),
	quiet("SlowReads", latency(request, `type="Range"`, 0.2)...),

	fires("SlowApply", warning, a, "1 commands per second on a exceed --warning-apply-duration.", "etcd_server_slow_apply_total +60"),
	quiet("SlowApply", "etcd_server_slow_apply_total +1"),

	fires("SlowWatchers", warning, a, "3 watchers on a lag behind the writes.", "etcd_debugging_mvcc_slow_watcher_total 3"),
	quiet("SlowWatchers", "etcd_debugging_mvcc_slow_watcher_total 0+0x12 3+0x9"),

	fires("FileDescriptorsLow", warning, a, "a uses 90% of its file descriptors.", "process_open_fds 900", "process_max_fds 1000"),
	quiet("FileDescriptorsLow", "process_open_fds 700", "process_max_fds 1000"),
}

var spaceCases = []ruleCase{
	fires("QuotaLowSpace", warning, a, "a uses 85% of its quota.", "etcd_mvcc_db_total_size_in_use_in_bytes 850", quota, memoryLimit),
	fires("QuotaLowSpace", both, a, "a uses 96% of its quota.", "etcd_mvcc_db_total_size_in_use_in_bytes 960", quota, memoryLimit),
	quiet("QuotaLowSpace", "etcd_mvcc_db_total_size_in_use_in_bytes 790", quota, memoryLimit),
	quiet("QuotaLowSpace", "etcd_mvcc_db_total_size_in_use_in_bytes 9600", "keelson_backend_quota_bytes 0", memoryLimit),

	fires("MemoryLowSpace", warning, a, "a uses 85% of its memory limit.", "keelson_memory_data_bytes 8500", memoryLimit),
	fires("MemoryLowSpace", both, a, "a uses 96% of its memory limit.", "keelson_memory_data_bytes 9600", memoryLimit),
	quiet("MemoryLowSpace", "keelson_memory_data_bytes 7900", memoryLimit),

	fires("FastGrowth", warning, a, "At its current growth, a reaches its quota or memory limit within four hours.",
		"keelson_memory_data_bytes 3000+40x100", memoryLimit),
	fires("FastGrowth", warning, a, "At its current growth, a reaches its quota or memory limit within four hours.",
		"etcd_mvcc_db_total_size_in_use_in_bytes 300+4x100", quota),
	quiet("FastGrowth", "keelson_memory_data_bytes 3000+10x100", memoryLimit, "etcd_mvcc_db_total_size_in_use_in_bytes 300+1x100", quota),
	// Without a quota, a store may outgrow its memory limit.
	quiet("FastGrowth", "etcd_mvcc_db_total_size_in_use_in_bytes 9000+400x100", "keelson_backend_quota_bytes 0", memoryLimit),
	quiet("FastGrowth", "keelson_memory_data_bytes +50", memoryLimit), // a new store

	fires("PrefixQuotaLowSpace", warning, "prefix=/a/ limit=keys", "/a/ uses 90% of its keys.",
		`keelson_quota_used{limit="keys",prefix="/a/"} 90`, `keelson_quota_limit{limit="keys",prefix="/a/"} 100`),
	quiet("PrefixQuotaLowSpace", `keelson_quota_used{limit="keys",prefix="/a/"} 70`,
		`keelson_quota_used{limit="bytes",prefix="/a/"} 9000`, `keelson_quota_limit{limit="keys",prefix="/a/"} 100`),

	fires("PrefixQuotaRejectsWrites", warning, "prefix=/a/ limit=bytes", "Writes to /a/ exceed its limit on bytes.",
		`keelson_quota_rejected_total{limit="bytes",prefix="/a/"} +1`),
	quiet("PrefixQuotaRejectsWrites", `keelson_quota_rejected_total{limit="bytes",prefix="/a/"} 0+0x3 500+0x30`),

	fires("QuotaConfigRejected", warning, a, "a still uses the previous limits, and would not start with the new file.",
		"keelson_quota_config_rejected 1"),
	quiet("QuotaConfigRejected", "keelson_quota_config_rejected 0"),

	fires("CallerOverload", warning, a+" class=write", "a rejects 2 write requests per second.",
		`keelson_scheduler_rejected_total{class="write"} +120`),
	quiet("CallerOverload", `keelson_scheduler_rejected_total{class="write"} 0+0x3 500+0x30`),

	fires("NoSpaceAlarm", critical, "server_id=1", "keelson rejects writes because member 1 is full.",
		`etcd_debugging_server_alarms{alarm_type="NOSPACE",server_id="1"} 1`,
		`etcd_debugging_server_alarms{alarm_type="NOSPACE",server_id="1",instance="b"} 1`),
	quiet("NoSpaceAlarm", `etcd_debugging_server_alarms{alarm_type="NOSPACE",server_id="1"} 0`,
		`etcd_debugging_server_alarms{alarm_type="CORRUPT",server_id="1"} 1`),

	fires("CorruptAlarm", critical, "server_id=1", "keelson rejects writes because the data of member 1 differs.",
		`etcd_debugging_server_alarms{alarm_type="CORRUPT",server_id="1"} 1`),
	quiet("CorruptAlarm", `etcd_debugging_server_alarms{alarm_type="NOSPACE",server_id="1"} 1`,
		`etcd_debugging_server_alarms{alarm_type="CORRUPT",server_id="1"} 0`),

	fires("MembersDiffer", critical, "",
		"The members of keelson give different answers. `keelson doctor --cluster` names those that differ.",
		"keelson_peers_with_different_data 1", `keelson_peers_with_different_data{instance="b"} 0`),
	quiet("MembersDiffer", "keelson_peers_with_different_data 0"),
}

var diskCases = []ruleCase{
	fires("DiskFull", critical, a, "a cannot extend its write-ahead log and rejects writes.", "keelson_disk_full 1"),
	quiet("DiskFull", "keelson_disk_full 0"),

	fires("DiskStalled", critical, a, "a cannot sync its write-ahead log and does not count towards a quorum.", "keelson_wal_unsynced_seconds 20"),
	quiet("DiskStalled", "keelson_wal_unsynced_seconds 1"),

	fires("SlowFsync", warning, a, "The p99 fsync latency on a is 199ms.", latency(fsync, "", 0.1)...),
	fires("SlowFsync", both, a, "The p99 fsync latency on a is 1.99s.", latency(fsync, "", 1)...),
	quiet("SlowFsync", latency(fsync, "", 0.01)...),
	quiet("SlowFsync", latency(fsync, "", 1, sql)...),

	fires("SlowCheckpointSync", warning, a, "Checkpoints on a wait 3s for a single sync.", latency(commit, "", 2)...),
	quiet("SlowCheckpointSync", latency(commit, "", 0.25)...),
	quiet("SlowCheckpointSync", latency(commit, "", 2, sql)...),

	fires("CheckpointStale", warning, a, "member/snap/db on a lacks the writes of the last 15m 0s.", "keelson_checkpoint_age_seconds 900"),
	quiet("CheckpointStale", "keelson_checkpoint_age_seconds 300"),
}

var sqlCases = []ruleCase{
	fires("DatabaseUnreachable", critical, a, "a cannot reach its database and rejects writes and linearizable reads.",
		"etcd_server_has_leader 0", started, sql),
	quiet("DatabaseUnreachable", "etcd_server_has_leader 1", started, sql),
	quiet("DatabaseUnreachable", "etcd_server_has_leader 0", started),
	quiet("DatabaseUnreachable", "etcd_server_has_leader 0", sql), // loading its data

	fires("DatabaseRejectsWrites", critical, a, "a reaches its database, but all its writes fail.",
		"etcd_server_proposals_failed_total +5", fsync+"_count 7", "etcd_server_has_leader 1", sql),
	quiet("DatabaseRejectsWrites", "etcd_server_proposals_failed_total +5", fsync+"_count +7", "etcd_server_has_leader 1", sql),
	quiet("DatabaseRejectsWrites", "etcd_server_proposals_failed_total +5", fsync+"_count 7", "etcd_server_has_leader 0", sql),
	quiet("DatabaseRejectsWrites", "etcd_server_proposals_failed_total 5", fsync+"_count 7", "etcd_server_has_leader 1", sql),

	fires("DatabaseSlowCommits", warning, a, "The p99 commit latency of a is 398ms.", latency(fsync, "", 0.2, sql)...),
	quiet("DatabaseSlowCommits", latency(fsync, "", 0.1, sql)...),
	quiet("DatabaseSlowCommits", latency(fsync, "", 0.2)...),

	fires("DatabaseReloaded", warning, a, "a fell too far behind, or its database lost commits.", "keelson_sql_reloads_total 0+0x2 1+0x9"),
	quiet("DatabaseReloaded", "keelson_sql_reloads_total 1"),

	fires("RevisionBumped", warning, "", "The database of keelson may have lost acknowledged writes.",
		"keelson_sql_last_revision_bump_timestamp_seconds 60"),
	quiet("RevisionBumped", "keelson_sql_last_revision_bump_timestamp_seconds 0"),

	fires("DatabaseHasTwoPrimaries", critical, a, "a has found another database server that accepts writes to its store.",
		"keelson_sql_other_primaries 1"),
	quiet("DatabaseHasTwoPrimaries", "keelson_sql_other_primaries 0"),
}

var backupCases = []ruleCase{
	fires("BackupStale", critical, "", "The full backup of keelson is 1h 5m 0s overdue.", "keelson_backup_overdue_seconds +60"),
	quiet("BackupStale", "keelson_backup_overdue_seconds +60", `keelson_backup_overdue_seconds{instance="b"} 0`),
	quiet("BackupStale", "keelson_backup_overdue_seconds 0+0x45 0+60x30"), // a large backup in progress

	fires("BackupArchiveLagging", warning, "", "The newest restore point of keelson is 10m 0s old.",
		"keelson_backup_archive_lag_seconds +60", "keelson_backup_archive_interval_seconds 5"),
	quiet("BackupArchiveLagging", "keelson_backup_archive_lag_seconds 100", "keelson_backup_archive_interval_seconds 60"),

	fires("BackupFailing", warning, "operation=full", "The full backups of keelson keep failing.",
		`keelson_backup_failures_total{operation="full"} +1`),
	quiet("BackupFailing", `keelson_backup_failures_total{operation="archive"} 0+0x1 3+0x30`,
		`keelson_backup_failures_total{operation="retention"} +1`),

	fires("BackupRetentionFailing", warning, "", "Expired backups of keelson could not be deleted.",
		`keelson_backup_failures_total{operation="retention"} 0+0x2 1+0x9`),
	quiet("BackupRetentionFailing", `keelson_backup_failures_total{operation="retention"} 1`,
		`keelson_backup_failures_total{operation="full"} +1`),

	fires("BackupArchiveGap", warning, "", "Some restore points of keelson are lost.",
		"keelson_backup_gaps_total 0+0x2 1+0x9"),
	quiet("BackupArchiveGap", "keelson_backup_gaps_total 1"),

	fires("StoreBehindBackup", critical, "",
		"keelson was started on older or empty data. `keelson doctor` prints the command that restores the writes.",
		"keelson_backup_missing_writes 1", `keelson_backup_missing_writes{instance="b"} 0`),
	quiet("StoreBehindBackup", "keelson_backup_missing_writes 0"),
}

// promtool's clock starts at 0, and the certificates are checked at 600 s.
var securityCases = []ruleCase{
	fires("CertificateExpiring", warning, a+" usage=peer file=p.crt", "The peer certificate in p.crt on a expires in 10d 0h 0m 0s.",
		certificate+"864600"),
	fires("CertificateExpiring", both, a+" usage=peer file=p.crt", "The peer certificate in p.crt on a has expired.", certificate+"1"),
	quiet("CertificateExpiring", certificate+"2592000"),

	fires("KMSPluginFailing", critical, a, "a rejects writes that need the plugin 3 minutes after the failure began.",
		"keelson_encryption_kms_failing 2"),
	quiet("KMSPluginFailing", "keelson_encryption_kms_failing 0"),

	fires("EncryptionConfigRejected", warning, a, "a still uses the previous configuration, and may not start with the new one.",
		"keelson_encryption_config_refused 1"),
	quiet("EncryptionConfigRejected", "keelson_encryption_config_refused 0"),

	fires("ReencryptionStalled", warning, a, "The stored data of a does not match the encryption configuration yet.",
		"keelson_encryption_pending 1"),
	quiet("ReencryptionStalled", "keelson_encryption_pending 0+0x40 1+0x40"),
}
