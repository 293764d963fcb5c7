// The native log's metrics, under etcd's names.
#pragma once

#include <string_view>

#include "api/base/metrics.h"
#include "backends/storage/values/file_values.h"

namespace keelson::native {

struct LogMetrics {
  explicit LogMetrics(base::Registry& registry)
      : sync_seconds(histogram(registry, "etcd_disk_wal_fsync_duration_seconds",
                               "Latency of write-ahead log syncs.",
                               {base::Vital::kLogSyncLatency})),
        write_seconds(histogram(registry, "etcd_disk_wal_write_duration_seconds",
                                "Latency of write-ahead log writes.")),
        written_bytes(registry.gauge("etcd_disk_wal_write_bytes_total",
                                     "Bytes written to the write-ahead log.")),
        checkpoint_sync_seconds(histogram(registry, "etcd_disk_backend_commit_duration_seconds",
                                          "Latency of the slowest sync of each checkpoint.",
                                          {base::Vital::kCheckpointLatency})),
        checkpoint_seconds(registry.histogram("keelson_checkpoint_duration_seconds",
                                              "Time taken to save a checkpoint.",
                                              base::Histogram::exponential(0.01, 2, 16))),
        rewrites(registry.counter("keelson_database_rewrites_total",
                                  "Times that member/snap/db was replaced by a new file.")),
        reclaimed_bytes(registry.counter("keelson_database_reclaimed_bytes_total",
                                         "Bytes of member/snap/db that became free for reuse.")),
        repairs(registry.counter("keelson_database_repairs_total",
                                 "Times that a damaged member/snap/db was repaired.")),
        snapshot_sync_seconds(histogram(registry, "etcd_snap_db_fsync_duration_seconds",
                                        "Latency of the final sync of a received snapshot.")),
        snapshot_save_seconds(registry.histogram("etcd_snap_db_save_total_duration_seconds",
                                                 "Time taken to receive and save a snapshot.",
                                                 base::Histogram::exponential(0.1, 2, 10))),
        installing_snapshot(registry.gauge("etcd_server_snapshot_apply_in_progress_total",
                                           "1 while this member installs a received snapshot.")),
        late_heartbeats(registry.counter("etcd_server_heartbeat_send_failures_total",
                                         "Heartbeats that the leader sent late.")),
        disk_full(registry.gauge("keelson_disk_full", "1 while this member is out of disk space.")),
        stall_handovers(handovers(registry, "disk_stalled")),
        link_handovers(handovers(registry, "link_down")),
        value_read_seconds(values::read_histogram(registry)) {}

  base::Histogram& sync_seconds;
  base::Histogram& write_seconds;
  base::Gauge& written_bytes;  // etcd's type for it
  // etcd's alerts read this as disk latency, so it must not grow with the size of the store.
  base::Histogram& checkpoint_sync_seconds;
  base::Histogram& checkpoint_seconds;
  base::Counter& rewrites;
  base::Counter& reclaimed_bytes;
  base::Counter& repairs;
  base::Histogram& snapshot_sync_seconds;
  base::Histogram& snapshot_save_seconds;
  base::Gauge& installing_snapshot;
  base::Counter& late_heartbeats;
  base::Gauge& disk_full;
  base::Counter& stall_handovers;
  base::Counter& link_handovers;
  base::Histogram& value_read_seconds;

 private:
  static base::Counter& handovers(base::Registry& registry, const char* reason) {
    return registry.counter("keelson_leader_handovers_total",
                            "Leadership transfers that this member began because of a fault.",
                            {{"reason", reason}});
  }
  static base::Histogram& histogram(base::Registry& registry, std::string_view name,
                                    std::string_view help, base::Vital vital = {}) {
    return registry.histogram(name, help, base::Histogram::exponential(0.001, 2, 14), {}, vital);
  }
};

}  // namespace keelson::native
