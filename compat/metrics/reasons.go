package metrics

import "strings"

// still says why a family keeps its value on a healthy server of one member.
var still = map[string]string{
	"etcd_cluster_version":                         "a label; 1",
	"etcd_server_version":                          "a label; 1",
	"etcd_server_id":                               "a label; 1",
	"etcd_server_feature_enabled":                  "set at start, see TestFeatureGates",
	"keelson_backend_quota_bytes":                  "set at start",
	"etcd_server_has_leader":                       "one member always leads",
	"etcd_server_is_leader":                        "one member always leads",
	"etcd_server_is_learner":                       "one member is a voter",
	"etcd_server_learner_promote_successes":        "one member promotes nobody",
	"etcd_server_leader_changes_seen_total":        "one member elects itself before it serves",
	"etcd_server_proposals_failed_total":           "the log of one member fails only with its process",
	"etcd_server_read_indexes_failed_total":        "the barrier of one member cannot fail",
	"etcd_server_slow_read_indexes_total":          "the barrier of one member does not wait",
	"etcd_server_heartbeat_send_failures_total":    "one member sends no heartbeats; see operations_test.go",
	"etcd_server_snapshot_apply_in_progress_total": "one member receives no snapshot",
	"etcd_snap_db_fsync_duration_seconds":          "one member receives no snapshot",
	"etcd_snap_db_save_total_duration_seconds":     "one member receives no snapshot",
	"etcd_network_known_peers":                     "one member knows itself",
	"keelson_encryption_pending":                   "nothing is encrypted; compat/encryption looks at it",
	"keelson_encryption_config_refused":            "no configuration is at fault; compat/encryption has one that is",
	"keelson_encryption_kms_failing":               "no plugin is configured; tests/backends/storage/crypt has one that fails",
	"keelson_value_read_duration_seconds":          "all values fit in memory; compat/scale reads evicted ones",
	"keelson_disk_full":                            "the disk has space; compat/cluster fills one",
	"keelson_wal_unsynced_entries":                 "the disk keeps up; compat/cluster stalls one",
	"keelson_leader_handovers_total":               "one member has no successor",
	"keelson_peers_with_different_data":            "one member has no peers; compat/cluster has some that differ",
	"keelson_database_reclaimed_bytes_total":       "the file stays below its slack; compat/scale fills one",
	"keelson_database_repairs_total":               "the file is intact; compat/cluster damages some",
	"keelson_memory_reserved_bytes":                "no response is large",
	"keelson_build_info":                           "set at start",
	"keelson_memory_limit_bytes":                   "set at start",
	"os_fd_limit":                                  "set at start",
	"process_max_fds":                              "set at start",
	"process_virtual_memory_max_bytes":             "set at start",
	"process_start_time_seconds":                   "set at start",
	"promhttp_metric_handler_requests_in_flight":   "the page that shows it is the one under way",
}

// fleeting families may be seen moved or not: the hub's backlog is back at zero within a turn, most often
// before a page can be read. tests/shim/watch looks at it between turns. A defragmentation of little data
// is over as soon. The scheduler acts only under overload, which compat/isolation brings about.
// Without a quota, the reported one follows the free disk space. A page may be read during a sync.
var fleeting = map[string]bool{"etcd_server_quota_backend_bytes": true,
	"etcd_debugging_mvcc_pending_events_total": true, "etcd_disk_defrag_inflight": true,
	"keelson_scheduler_queued_requests": true, "keelson_scheduler_throttled_callers": true, "keelson_scheduler_rejected_total": true,
	"keelson_scheduler_wait_duration_seconds": true, "keelson_wal_unsynced_seconds": true}

const (
	noGo        = "there is no Go runtime"
	clusterOnly = "exported once there are peers, see TestPeerMetricsAreEtcds"
	notExported = "not exported; etcd_network_peer_sent_failures_total and grpc_server_handled_total count failures"
	noBbolt     = "phases of bbolt's commit; a checkpoint only appends pages"
	noSnaps     = ".snap files are written only for etcd 3.6, as part of a checkpoint"
	noProxy     = "there is no gRPC proxy"
	noStore2    = "etcd's legacy v2 store is not there"
)

// absent says why a family of etcd's is not on the page. A name that ends in * stands for all that begin
// so.
var absent = map[string]string{
	"etcd_debugging_disk_backend_commit_*":                             noBbolt,
	"etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds": "index and rows are compacted in the same slices: ..._db_compaction_pause_duration_milliseconds",
	"etcd_debugging_snap_save_*":                                       noSnaps,
	"etcd_snap_fsync_duration_seconds":                                 noSnaps,
	"etcd_debugging_store_*":                                           noStore2,
	"etcd_grpc_proxy_*":                                                noProxy,
	"etcd_network_active_peers":                                        clusterOnly,
	"etcd_network_disconnected_peers_total":                            clusterOnly,
	"etcd_network_server_stream_failures_total":                        notExported,
	"etcd_network_peer_*":                                              clusterOnly,
	"etcd_network_snapshot_*":                                          clusterOnly,
	"etcd_server_learner_promote_failures":                             clusterOnly,
	"etcd_server_go_version":                                           noGo,
	"go_*":                                                             noGo,
}

// reasonFor finds the entry of `absent` for a family.
func reasonFor(name string) (entry string, found bool) {
	for entry := range absent {
		prefix, all := strings.CutSuffix(entry, "*")
		if entry == name || all && strings.HasPrefix(name, prefix) {
			return entry, true
		}
	}
	return "", false
}
