package main

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"keelson/compat/figures"
	"keelson/compat/harness"
)

// storeRequest is a kind of request from the API server to the store, in the words of its metric etcd_requests_total.
type storeRequest struct{ operation, resource string }

// traffic is the bytes of a connection, as the API server sees them.
type traffic struct{ sent, received float64 }

// reading is all counters at one moment. They are taken outside the store, so that they mean the same for every store.
type reading struct {
	time                       time.Time
	store, database, apiServer figures.Usage
	storeRequests              map[storeRequest]float64
	connections                map[string]traffic // by their local addresses
	faults                     map[string]float64 // by their rules
}

// readBefore and readAfter keep their own cost out of the interval between them.
func (t *trial) readBefore() (r reading, err error) {
	err = errors.Join(t.readServers(&r), t.readProcesses(&r))
	r.time = time.Now()
	return r, err
}

func (t *trial) readAfter() (r reading, err error) {
	r.time = time.Now()
	err = errors.Join(t.readProcesses(&r), t.readServers(&r))
	return r, err
}

func (t *trial) readProcesses(r *reading) (err error) {
	r.apiServer, err = figures.TreeUsage(t.api.Pid())
	if err == nil && t.server != nil {
		r.store, err = figures.TreeUsage(t.server.Pid())
	}
	if err == nil && t.database != nil {
		r.database, err = figures.TreeUsage(t.database.Pid())
	}
	return err
}

func (t *trial) readServers(r *reading) error {
	code, page, err := t.api.Do(http.MethodGet, "/metrics", "", nil)
	if err != nil || code != http.StatusOK {
		return fmt.Errorf("cannot read the API server's metrics: status %d, %v", code, err)
	}
	requests, err := series(string(page), "etcd_requests_total")
	if err != nil {
		return err
	}
	r.storeRequests = map[storeRequest]float64{}
	for _, one := range requests {
		r.storeRequests[storeRequest{label(one, "operation"), label(one, "resource")}] += one.GetUntyped().GetValue()
	}
	if t.store.FaultRules != "" {
		if r.faults, err = injectedFaults(t.server); err != nil {
			return err
		}
	}
	sockets, err := exec.Command("ss", "--tcp", "--info", "--processes", "--numeric", "--no-header", "--oneline").Output()
	if err != nil {
		return fmt.Errorf("cannot list the connections with ss: %w", err)
	}
	r.connections = connectionsTo(string(sockets), t.api.Pid(), t.access.Addresses())
	return nil
}

// series parses only one counter of a page of metrics: that of the API server has megabytes.
func series(page, name string) ([]*dto.Metric, error) {
	var lines strings.Builder
	for line := range strings.Lines(page) {
		if strings.HasPrefix(line, name+"{") {
			lines.WriteString(line)
		}
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(lines.String()))
	return families[name].GetMetric(), err
}

func label(metric *dto.Metric, name string) string {
	for _, pair := range metric.GetLabel() {
		if pair.GetName() == name {
			return pair.GetValue()
		}
	}
	return ""
}

func injectedFaults(server *harness.Server) (map[string]float64, error) {
	page, err := server.Metrics()
	if err != nil {
		return nil, err
	}
	rules, err := series(page, "keelson_lab_faults_total")
	faults := map[string]float64{}
	for _, rule := range rules {
		faults[label(rule, "rule")] += rule.GetUntyped().GetValue()
	}
	return faults, err
}

var socketCounter = regexp.MustCompile(`\b(bytes_acked|bytes_received):(\d+)`)

// connectionsTo finds, in the output of ss, the connections of a process to the ports of these addresses.
func connectionsTo(sockets string, pid int, addresses []string) map[string]traffic {
	port := func(address string) string {
		_, port, _ := net.SplitHostPort(address)
		return port
	}
	const localField, peerField = 3, 4
	connections := map[string]traffic{}
	for line := range strings.Lines(sockets) {
		fields := strings.Fields(line)
		if len(fields) <= peerField || !strings.Contains(line, fmt.Sprintf(",pid=%d,", pid)) {
			continue
		}
		if !slices.ContainsFunc(addresses, func(address string) bool { return port(address) == port(fields[peerField]) }) {
			continue
		}
		counters := map[string]float64{}
		for _, match := range socketCounter.FindAllStringSubmatch(line, -1) {
			counters[match[1]], _ = strconv.ParseFloat(match[2], 64) // they are digits
		}
		connections[fields[localField]] = traffic{sent: counters["bytes_acked"], received: counters["bytes_received"]}
	}
	return connections
}

// diskBytes syncs the disks of the store and its database, and counts the bytes written to them so far, by any process.
// It leaves out the audit log, which only this command causes.
func (t *trial) diskBytes() (total float64, err error) {
	dirs := []string{t.dataDir}
	if t.database != nil {
		dirs = append(dirs, t.database.Directory())
	}
	audit, err := os.Stat(filepath.Join(t.dataDir, auditFile))
	if err != nil {
		return 0, err
	}
	devices := map[string]int64{}
	for _, dir := range dirs {
		device, err := figures.SyncedDeviceStats(dir)
		if err != nil {
			return 0, err
		}
		devices[device.Name] = device.Written
	}
	for _, written := range devices {
		total += float64(written)
	}
	return total - float64(audit.Size()), nil
}

// interval is what happened between two readings.
type interval struct{ before, after reading }

func (i interval) seconds() float64 { return i.after.time.Sub(i.before.time).Seconds() }

// during selects the requests that arrived in the interval.
func (i interval) during(requests []request) (selected []request) {
	for _, r := range requests {
		if !r.received.Before(i.before.time) && r.received.Before(i.after.time) {
			selected = append(selected, r)
		}
	}
	return selected
}

func (i interval) storeRequests() map[storeRequest]float64 {
	counts := map[storeRequest]float64{}
	for kind, after := range i.after.storeRequests {
		counts[kind] = after - i.before.storeRequests[kind]
	}
	return counts
}

func (i interval) allStoreRequests() (total float64) {
	for _, count := range i.storeRequests() {
		total += count
	}
	return total
}

// traffic lacks the connections that were closed before the end.
func (i interval) traffic() (total traffic) {
	for address, after := range i.after.connections {
		total.sent += after.sent - i.before.connections[address].sent
		total.received += after.received - i.before.connections[address].received
	}
	return total
}

// used is the CPU time between two moments, and the memory at the later one.
func used(before, after figures.Usage) figures.Usage {
	return figures.Usage{CPU: after.CPU - before.CPU, MemoryBytes: after.MemoryBytes}
}
