package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/encoding/protowire"

	"keelson/compat/harness"
	"keelson/compat/kube"
)

const (
	historyNamespaces = 20
	historyObjects    = 10_000
	defaultLease      = 15 * time.Second // of kube-controller-manager
)

// undoRun measures `keelson history` over a long backup, and the pause of `keelson undo` under real controllers.
func undoRun() (bool, error) {
	changes, objects := choose(*objects, 1_000_000, 200_000), choose(0, 10_000, 1_000)
	history := table{Name: "history", Title: "History of one namespace in 20, by the number of archived changes of 1 KiB",
		Servers: []string{count(changes / 10), count(changes)}}
	var seconds, memory [][]float64
	err := withBackedUpStore(func(s backedUpStore) error {
		for done, total := 0, changes/10; total <= changes; done, total = total, total*10 {
			progress("archiving %s changes", count(total))
			if err := s.archiveChanges(done, total); err != nil {
				return err
			}
			times, peaks, err := s.measureHistory()
			if err != nil {
				return err
			}
			seconds, memory = append(seconds, times), append(memory, peaks)
		}
		return nil
	})
	if err != nil {
		return false, err
	}
	millions := max(1, float64(changes)/1e6)
	history.Rows = []row{newRow("time: s", seconds, bound{Limit: 10 * millions, Absolute: true}),
		newRow("peak memory: MiB", memory, bound{Limit: 200, Absolute: true}), newRow("the same, for its growth: MiB", memory, atMost(1.1))}
	historyMet, err := history.publish()
	if err != nil {
		return false, err
	}
	var pause float64
	if err := withBackedUpStore(func(s backedUpStore) (err error) { pause, err = s.measurePause(objects); return err }); err != nil {
		return false, err
	}
	undoMet, err := table{Name: "undo", Title: "Undo of a namespace, by the number of its objects", Servers: []string{count(objects)},
		Rows: []row{newRow("pause of the controllers: s", [][]float64{{pause}}, bound{Limit: 30, Absolute: true})}}.publish()
	return historyMet && undoMet, err
}

type backedUpStore struct {
	*harness.Server
	client  *clientv3.Client
	backups string // the flag
}

func withBackedUpStore(use func(backedUpStore) error) error {
	dir, err := os.MkdirTemp(*folder, "keelson-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	s := backedUpStore{backups: "--backup-url=" + filepath.Join(dir, "backups")}
	if s.Server, err = harness.New(harness.Options{Kind: harness.Native, Dir: dir, Flags: []string{s.backups}}); err != nil {
		return err
	}
	defer s.Kill()
	if s.client, err = s.Client(); err != nil {
		return err
	}
	defer s.client.Close()
	if _, err := s.awaitArchive(); err != nil {
		return err
	}
	return use(s)
}

// awaitArchive returns the current revision once the backup has it.
func (s backedUpStore) awaitArchive() (int64, error) {
	response, err := s.client.Get(context.Background(), "any")
	if err != nil {
		return 0, err
	}
	return response.Header.Revision, harness.Poll(harness.Timeout, func() error {
		archived, _ := s.Metric("keelson_backup_archived_revision")
		return harness.Expect(archived >= float64(response.Header.Revision), "the backup stays at revision %v", archived)
	})
}

// configMapPut writes a ConfigMap of about 1 KiB as kube-apiserver stores it.
func configMapPut(namespace string, number, version int) clientv3.Op {
	field := func(number protowire.Number, parts ...string) string {
		return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), strings.Join(parts, "")))
	}
	name := fmt.Sprint("object-", number)
	metadata := field(1, field(1, name), field(3, namespace), field(5, fmt.Sprintf("%036d", number)),
		field(17, field(1, "bench"), field(2, "Update"), field(3, "v1"), field(6, "FieldsV1"), field(7, field(1, `{"f:data":{}}`))))
	data := field(2, field(1, "data"), field(2, fmt.Sprintf("%0850d", version)))
	return clientv3.OpPut("/registry/configmaps/"+namespace+"/"+name, "k8s\x00"+field(1, field(1, "v1"), field(2, "ConfigMap"))+field(2, metadata, data))
}

// writeAll makes each change in a revision of its own.
func (s backedUpStore) writeAll(first, end int, change func(int) clientv3.Op) error {
	const callers = 100
	var group sync.WaitGroup
	failures := make([]error, callers)
	for caller := range callers {
		group.Go(func() {
			for i := first + caller; i < end && failures[caller] == nil; i += callers {
				_, failures[caller] = s.client.Do(context.Background(), change(i))
			}
		})
	}
	group.Wait()
	return errors.Join(failures...)
}

// archiveChanges updates all objects in turn, and deletes each at every tenth turn.
func (s backedUpStore) archiveChanges(first, end int) error {
	const changesPerCompaction = 100_000
	for ; first < end; first += changesPerCompaction {
		err := s.writeAll(first, min(end, first+changesPerCompaction), func(i int) clientv3.Op {
			number, turn := i%historyObjects, i/historyObjects
			put := configMapPut(fmt.Sprint("team-", number%historyNamespaces), number, turn)
			if (turn+number/historyNamespaces)%10 == 9 {
				return clientv3.OpDelete(string(put.KeyBytes()))
			}
			return put
		})
		revision, archiveErr := s.awaitArchive()
		_, compactErr := s.client.Compact(context.Background(), revision)
		if err := errors.Join(err, archiveErr, compactErr); err != nil {
			return err
		}
	}
	return nil
}

func (s backedUpStore) measureHistory() (seconds, peakMiB []float64, err error) {
	if _, err := awaitIdle([]int{s.Pid()}); err != nil {
		return nil, nil, err
	}
	for range choose(*rounds, 3, 1) {
		command := exec.Command(s.Binary, "history", "--namespace=team-1", s.backups)
		start, peak := time.Now(), 0.0
		if err := command.Start(); err != nil {
			return nil, nil, err
		}
		// The peak that wait() reports would include this process, from before the exec.
		for ; ; time.Sleep(2 * time.Millisecond) {
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", command.Process.Pid))
			now, err := statusMiB(string(status), "VmHWM")
			if err != nil {
				break
			}
			peak = now
		}
		if err := command.Wait(); err != nil {
			return nil, nil, fmt.Errorf("keelson history: %w", err)
		}
		seconds, peakMiB = append(seconds, time.Since(start).Seconds()), append(peakMiB, peak)
	}
	return seconds, peakMiB, nil
}

// measurePause returns the seconds from taking the controllers' Lease until one of them has it again.
func (s backedUpStore) measurePause(objects int) (float64, error) {
	const namespaces = "/api/v1/namespaces"
	progress("deleting a namespace of %s objects", count(objects))
	api, err := kube.LaunchAPIServer(context.Background(), s.Dir, kube.StoreFlags(s.Server)...)
	if err != nil {
		return 0, err
	}
	defer api.Kill()
	stop, err := api.StartControllers(defaultLease)
	if err != nil {
		return 0, err
	}
	defer stop()
	await := func(status int, method, path, body string) error {
		return harness.Poll(10*time.Minute, func() error {
			code, response, err := api.Do(method, path, "application/json", []byte(body))
			return harness.Expect(code == status, "%s %s: %d %.300s %v", method, path, code, response, err)
		})
	}
	err = errors.Join(await(http.StatusCreated, http.MethodPost, namespaces, `{"metadata": {"name": "shop"}}`),
		s.writeAll(0, objects, func(i int) clientv3.Op { return configMapPut("shop", i, 0) }),
		await(http.StatusOK, http.MethodDelete, namespaces+"/shop", ""), await(http.StatusNotFound, http.MethodGet, namespaces+"/shop", ""))
	if err != nil {
		return 0, err
	}
	progress("undoing that")
	output, err := exec.Command(s.Binary, "undo", "namespace/shop", s.backups, "--endpoints="+s.ClientURL, "--yes", "--output=json").Output()
	var report struct {
		Steps []struct{ Resource string }
		Pause float64 `json:"pause_seconds"`
	}
	if err := errors.Join(err, json.Unmarshal(output, &report)); err != nil {
		return 0, fmt.Errorf("keelson undo: %w: %s", err, output[max(0, len(output)-500):])
	}
	written := slices.DeleteFunc(report.Steps, func(step struct{ Resource string }) bool { return step.Resource != "configmaps" })
	return report.Pause, harness.Expect(len(written) >= objects, "the undo wrote only %d objects", len(written))
}
