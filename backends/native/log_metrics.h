// The native log's metrics, under etcd's names.
#pragma once

#include <string_view>

#include "api/base/metrics.h"

namespace keelson::native {

struct LogMetrics {
  explicit LogMetrics(base::Registry& registry)
      : sync_seconds(histogram(registry, "etcd_disk_wal_fsync_duration_seconds",
                               "Latency of write-ahead log syncs.")),
        write_seconds(histogram(registry, "etcd_disk_wal_write_duration_seconds",
                                "Latency of write-ahead log writes.")),
        written_bytes(registry.gauge("etcd_disk_wal_write_bytes_total",
                                     "Bytes written to the write-ahead log.")),
        checkpoint_seconds(histogram(registry, "etcd_disk_backend_commit_duration_seconds",
                                     "Time taken to save a checkpoint.")),
        disk_full(
            registry.gauge("keelson_disk_full", "1 while this member is out of disk space.")) {}

  base::Histogram& sync_seconds;
  base::Histogram& write_seconds;
  base::Gauge& written_bytes;  // etcd's type for it
  base::Histogram& checkpoint_seconds;
  base::Gauge& disk_full;

 private:
  static base::Histogram& histogram(base::Registry& registry, std::string_view name,
                                    std::string_view help) {
    return registry.histogram(name, help, base::Histogram::exponential(0.001, 2, 14));
  }
};

}  // namespace keelson::native
