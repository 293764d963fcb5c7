package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// old is a member that runs etcd 3.6.
const old harness.Kind = "etcd-3.6"

// unsupported is a member that runs etcd 3.5.
const unsupported harness.Kind = "etcd-3.5"

// newMixedFleet starts a cluster whose members are of several kinds.
func newMixedFleet(t *testing.T, kinds []harness.Kind, flags ...string) *fleet {
	t.Helper()
	f := &fleet{t: t, flags: flags}
	f.found(kinds)
	return f
}

func (m *member) database() string { return filepath.Join(m.DataDir, "member", "snap", "db") }

// spoil changes a value in the database file of a member that has ended, as a bad disk does: of the same length, and
// with nothing else to show it but the checksum of a file that Keelson has written.
func (m *member) spoil(t *testing.T, from, to string) {
	t.Helper()
	path := m.database()
	data, err := os.ReadFile(path)
	harness.Must(t, err)
	if !bytes.Contains(data, []byte(from)) {
		t.Fatalf("%s does not hold %q", path, from)
	}
	harness.Must(t, os.WriteFile(path, bytes.ReplaceAll(data, []byte(from), []byte(to)), 0o600))
}

// dropSum takes the checksum off, which stands at the end of both meta pages: as if a bad memory had changed the value
// before it was written.
func (m *member) dropSum(t *testing.T) {
	t.Helper()
	const page, size = 4096, 8
	file, err := os.OpenFile(m.database(), os.O_WRONLY, 0)
	harness.Must(t, err)
	for _, end := range []int64{page, 2 * page} {
		_, err = file.WriteAt(make([]byte, size), end-size)
		harness.Must(t, err)
	}
	harness.Must(t, file.Close())
}

// corrupt is the members that the alarm CORRUPT names.
func (m *member) corrupt(ctx context.Context) ([]uint64, error) {
	answer, err := m.client.AlarmList(ctx)
	if err != nil {
		return nil, err
	}
	var out []uint64
	for _, alarm := range answer.Alarms {
		if alarm.Alarm == pb.AlarmType_CORRUPT {
			out = append(out, alarm.MemberID)
		}
	}
	return out, nil
}

// awaitVersion waits until the members agree on a version of the cluster, and keep their files in it.
func (f *fleet) awaitVersion(want string) {
	f.t.Helper()
	harness.Retry(f.t, func(ctx context.Context) error {
		for _, m := range f.members {
			request, err := http.NewRequestWithContext(ctx, http.MethodGet, m.ClientURL+"/version", nil)
			if err != nil {
				return err
			}
			answer, err := http.DefaultClient.Do(request)
			if err != nil {
				return err
			}
			var versions struct{ Etcdcluster, Storage string }
			err = json.NewDecoder(answer.Body).Decode(&versions)
			_ = answer.Body.Close()
			if err != nil {
				return err
			}
			if versions.Etcdcluster != want || versions.Storage != want {
				return fmt.Errorf("%s says %+v, not %s", m.Name, versions, want)
			}
		}
		return nil
	})
}

func (f *fleet) put(key, value string) {
	f.t.Helper()
	harness.Retry(f.t, func(ctx context.Context) error {
		_, err := f.members[0].client.Put(ctx, key, value)
		return err
	})
}

// compact answers with the revision that it compacted at.
func (f *fleet) compact() int64 {
	f.t.Helper()
	var revision int64
	harness.Retry(f.t, func(ctx context.Context) error {
		now, err := f.members[0].client.Get(ctx, "any")
		if err != nil {
			return err
		}
		revision = now.Header.Revision
		_, err = f.members[0].client.Compact(ctx, revision, clientv3.WithCompactPhysical())
		return err
	})
	return revision
}
