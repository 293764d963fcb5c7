package soak

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/encryption"
	"keelson/compat/harness"
)

func raise(peak *atomic.Int64, value int64) {
	for old := peak.Load(); value > old && !peak.CompareAndSwap(old, value); {
		old = peak.Load()
	}
}

func (m *member) databaseFile() string { return filepath.Join(m.DataDir, "member", "snap", "db") }

// sampleSizes notes the peaks of the anonymous memory and of the database file.
func (r *round) sampleSizes(ctx context.Context, m *member) {
	for sleep(ctx, 20*time.Millisecond) {
		if size, err := harness.StatusMiB(m.Pid(), "RssAnon"); err == nil { // fails while the member is down
			raise(&m.peakMemory, int64(size*(1<<20)))
		}
		var file syscall.Stat_t
		if syscall.Stat(m.databaseFile(), &file) == nil {
			raise(&m.peakFile, file.Blocks*512)
		}
	}
}

func (r *round) sampleStatus(ctx context.Context, m *member) {
	for sleep(ctx, 250*time.Millisecond) && !r.t.Failed() {
		r.noteStatus(ctx, m)
	}
}

// noteStatus notes the peak of the data. No fault of the soak justifies CORRUPT.
func (r *round) noteStatus(ctx context.Context, m *member) {
	status, _ := m.maintenance.Status(ctx, &pb.StatusRequest{})
	raise(&r.peakInUse, status.GetDbSizeInUse())
	for _, text := range status.GetErrors() {
		if strings.Contains(text, "CORRUPT") {
			r.failf("%s reports the alarm %s", m.Name, text)
		}
	}
}

func (r *round) checkBudgets() {
	for _, m := range r.members {
		if peak := m.peakMemory.Load(); r.memoryLimit && !sanitized && peak > container {
			r.failf("memory budget: %s had %d MiB of anonymous memory in a container of %d MiB", m.Name, peak/mib, container/mib)
		}
		// etcd's file is a tenth larger than the rows.
		inUse := r.peakInUse.Load()
		if r.fileIsShared() {
			continue // the file grows until a copy is worthwhile, or the disk is short of space
		}
		if peak, budget := m.peakFile.Load(), inUse*11/10*3/2+64*mib; peak > budget {
			r.failf("disk budget: the database file of %s had %d MiB; %d MiB in use allow %d MiB", m.Name, peak/mib, inUse/mib, budget/mib)
		}
	}
}

// checkPlaintext searches the data, the logs, the backups and the files without a name. Without encryption it must
// find the canary, which shows that the search works.
func (r *round) checkPlaintext() {
	if !r.durable() {
		return
	}
	folders := []string{r.dir}
	if r.remote() {
		folders = append(folders, r.database.Directory())
	}
	r.await("plaintext is at rest only without encryption", recovery, func() error {
		var found []string
		var errs []error
		note := func(names []string, err error) { found, errs = append(found, names...), append(errs, err) }
		for _, folder := range folders {
			note(encryption.Find(folder, canary))
		}
		for _, m := range r.members {
			note(encryption.Open(m.Pid(), canary))
		}
		if r.encryption == (len(found) > 0) {
			return harness.Permanent(fmt.Errorf("the canary is in %q", found))
		}
		return errors.Join(errs...) // a file may be closed while it is read
	})
}
