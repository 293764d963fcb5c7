package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// deviceStats are the counters of a block device. They include the writes of every process, and those of the file
// system's journal. /proc/PID/io is no substitute: it counts pages when they become dirty, which overstates.
type deviceStats struct {
	name    string
	written int64 // bytes
}

// syncedDeviceStats flushes the file system of a directory, and then reads the counters of its device.
func syncedDeviceStats(directory string) (deviceStats, error) {
	file, err := os.Open(directory)
	if err != nil {
		return deviceStats{}, err
	}
	defer file.Close()
	if err := unix.Syncfs(int(file.Fd())); err != nil {
		return deviceStats{}, fmt.Errorf("syncfs: %w", err)
	}
	var status unix.Stat_t
	if err := unix.Fstat(int(file.Fd()), &status); err != nil {
		return deviceStats{}, fmt.Errorf("fstat: %w", err)
	}
	text, err := os.ReadFile("/proc/diskstats")
	if err != nil {
		return deviceStats{}, err
	}
	return parseDiskstats(string(text), unix.Major(status.Dev), unix.Minor(status.Dev))
}

// parseDiskstats finds a device in the text of /proc/diskstats (Linux's Documentation/admin-guide/iostats.rst).
func parseDiskstats(text string, major, minor uint32) (deviceStats, error) {
	const sectorsWritten, sectorBytes = 9, 512 // whatever the device's own sector size
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) <= sectorsWritten || fields[0] != fmt.Sprint(major) || fields[1] != fmt.Sprint(minor) {
			continue
		}
		sectors, err := strconv.ParseInt(fields[sectorsWritten], 10, 64)
		if err != nil {
			return deviceStats{}, fmt.Errorf("/proc/diskstats: %w", err)
		}
		return deviceStats{name: fields[2], written: sectors * sectorBytes}, nil
	}
	return deviceStats{}, fmt.Errorf("the data directory's device %d:%d is not in /proc/diskstats, as with tmpfs, "+
		"overlayfs and Btrfs; use -dir to choose a directory on ext4 or XFS", major, minor)
}

// evictFromPageCache drops the files below a directory from the page cache. They must be synced and not mapped.
func evictFromPageCache(directory string) error {
	return filepath.WalkDir(directory, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		return unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED)
	})
}
