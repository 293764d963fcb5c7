package figures

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// DeviceStats are the counters of a block device. They include the writes of every process, and those of the file
// system's journal. /proc/PID/io is no substitute: it counts pages when they become dirty, which overstates.
type DeviceStats struct {
	Name    string
	Written int64 // bytes
}

// SyncedDeviceStats flushes the file system of a directory, and then reads the counters of its device.
func SyncedDeviceStats(directory string) (DeviceStats, error) {
	file, err := os.Open(directory)
	if err != nil {
		return DeviceStats{}, err
	}
	defer file.Close()
	if err := unix.Syncfs(int(file.Fd())); err != nil {
		return DeviceStats{}, fmt.Errorf("syncfs: %w", err)
	}
	var status unix.Stat_t
	if err := unix.Fstat(int(file.Fd()), &status); err != nil {
		return DeviceStats{}, fmt.Errorf("fstat: %w", err)
	}
	text, err := os.ReadFile("/proc/diskstats")
	if err != nil {
		return DeviceStats{}, err
	}
	return parseDiskstats(string(text), unix.Major(status.Dev), unix.Minor(status.Dev))
}

// parseDiskstats finds a device in the text of /proc/diskstats (Linux's Documentation/admin-guide/iostats.rst).
func parseDiskstats(text string, major, minor uint32) (DeviceStats, error) {
	const sectorsWritten, sectorBytes = 9, 512 // whatever the device's own sector size
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) <= sectorsWritten || fields[0] != fmt.Sprint(major) || fields[1] != fmt.Sprint(minor) {
			continue
		}
		sectors, err := strconv.ParseInt(fields[sectorsWritten], 10, 64)
		if err != nil {
			return DeviceStats{}, fmt.Errorf("/proc/diskstats: %w", err)
		}
		return DeviceStats{Name: fields[2], Written: sectors * sectorBytes}, nil
	}
	return DeviceStats{}, fmt.Errorf("the data directory's device %d:%d is not in /proc/diskstats, as with tmpfs, "+
		"overlayfs and Btrfs; use -dir to choose a directory on ext4 or XFS", major, minor)
}
