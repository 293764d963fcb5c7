// Damages member/snap/db, before a start and under a running server.

package scale

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"keelson/compat/harness"
)

var damageReport = regexp.MustCompile(`member/snap/db: .*(corrupt|shorter than its meta page says)`)

// middleOf returns the offset of the middle of a value in a file.
func middleOf(t *testing.T, content, value []byte) int {
	t.Helper()
	offset := bytes.Index(content, value)
	if offset < 0 {
		t.Fatal("the file lacks the value")
	}
	return offset + len(value)/2
}

func TestATornCopyIsRejected(t *testing.T) {
	t.Parallel()
	s, c := startNative(t)
	d, path := newDataset(t, 8*mib), databaseFile(s)
	d.writeAll(t, c)
	d.writeAll(t, c)
	awaitCheckpoint(t, s)
	older := readFile(t, path)
	compact(t, c, revision(t, c))
	defragment(t, c)
	rewritten := stat(t, path).Size()
	d.write(t, c, span(0, 200))
	harness.Must(t, s.Stop())
	whole := readFile(t, path)

	value := middleOf(t, whole, d.value(1000, 2))
	appended := middleOf(t, whole, d.value(100, 3))
	page := func(offset int) int { return offset / pageSize * pageSize }
	with := func(offset int, replacement []byte) []byte {
		content := slices.Clone(whole)
		copy(content[offset:], replacement)
		return content
	}
	migrate := func(t *testing.T) ([]byte, error) {
		return exec.CommandContext(bounded(t), s.Binary, "migrate", "--skip-hash-check", "--from=snapshot:"+path,
			"--to=snapshot:"+filepath.Join(t.TempDir(), "copy.db")).CombinedOutput()
	}
	for name, content := range map[string][]byte{
		"half of the file":           whole[:len(whole)/2],
		"no last page":               whole[:len(whole)-pageSize],
		"no appended pages":          whole[:rewritten],
		"a changed byte":             with(value, []byte{whole[value] ^ 1}),
		"a page not yet written":     with(page(appended), make([]byte, pageSize)),
		"a page of the earlier file": with(page(value), older[page(value):][:pageSize]),
	} {
		t.Run(name, func(t *testing.T) {
			harness.Must(t, os.WriteFile(path, content, 0o600))
			if output, err := migrate(t); err == nil || !damageReport.Match(output) {
				t.Errorf("migrate does not report a corrupt file: %v\n%s", err, output)
			}
			logged := len(s.Log())
			harness.Must(t, s.Start()) // from the WAL, which is whole
			defer s.Kill()
			if !damageReport.MatchString(s.Log()[logged:]) {
				t.Error("the server does not report a corrupt file")
			}
			d.list(t, harness.Connect(t, s), d.keys())
		})
	}
	harness.Must(t, os.WriteFile(path, whole, 0o600))
	if output, err := migrate(t); err != nil {
		t.Errorf("migrate rejects the whole file: %v\n%s", err, output)
	}
	harness.Must(t, s.Start())
	d.list(t, harness.Connect(t, s), d.keys())
}

func TestACorruptValueIsNeverServed(t *testing.T) {
	t.Parallel()
	const victim = 100
	s, c := startNative(t, noCache)
	d, ctx := newDataset(t, mib), bounded(t)
	for i := range d.keys() {
		harness.Must(t, d.put(c, i))
	}
	harness.Must(t, s.AwaitEviction())
	content := readFile(t, databaseFile(s))
	offset := middleOf(t, content, d.value(victim, 1))
	file, err := os.OpenFile(databaseFile(s), os.O_WRONLY, 0)
	harness.Must(t, err)
	defer file.Close()
	_, err = file.WriteAt([]byte{content[offset] ^ 1}, int64(offset))
	harness.Must(t, err)

	kv, name := pb.NewKVClient(c.ActiveConnection()), []byte(key(victim))
	expectDataLoss := func(request string, err error) {
		t.Helper()
		if status.Code(err) != codes.DataLoss {
			t.Errorf("%s: got %v, want DataLoss", request, err)
		}
	}
	// The write goes first, because the alarm would reject it anyway.
	_, err = kv.Put(ctx, &pb.PutRequest{Key: name, IgnoreValue: true})
	expectDataLoss("put with ignore_value", err)
	_, err = kv.Range(ctx, &pb.RangeRequest{Key: name})
	expectDataLoss("get", err)
	_, err = kv.Range(ctx, &pb.RangeRequest{Key: []byte(key(0)), RangeEnd: []byte(key(d.keys()))})
	expectDataLoss("list", err)
	_, err = d.streamKeys(ctx, c)
	expectDataLoss("RangeStream", err)
	_, err = kv.Txn(ctx, &pb.TxnRequest{Compare: []*pb.Compare{{Key: name, Target: pb.Compare_VALUE,
		TargetUnion: &pb.Compare_Value{Value: d.value(victim, 1)}}}})
	expectDataLoss("comparison", err)
	d.expectWatchToStopAt(t, c, victim)

	harness.Must(t, harness.Poll(patience(), func() error {
		response, err := c.AlarmList(ctx)
		if err == nil && (len(response.Alarms) != 1 || response.Alarms[0].Alarm != pb.AlarmType_CORRUPT) {
			err = fmt.Errorf("alarms: %v, want CORRUPT", response.Alarms)
		}
		return err
	}))
	expectColdReads(t, s, func() { d.get(t, c, slices.Concat(span(0, victim), span(victim+1, d.keys()))) })
}

// expectWatchToStopAt allows a watch to end or to wait before a key, but not to deliver or skip it.
func (d *dataset) expectWatchToStopAt(t *testing.T, c *clientv3.Client, victim int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	next := 0
	for response := range c.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(1)) {
		for _, event := range response.Events {
			if next == victim {
				t.Fatalf("the watch continues with %s", event.Kv.Key)
			}
			harness.Must(t, d.checkVersion(event.Kv, next, 1))
			next++
		}
	}
}
