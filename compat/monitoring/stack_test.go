package monitoring

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/common/model"

	"keelson/compat/harness"
)

var httpClient = http.Client{Timeout: 30 * time.Second}

func getJSON(address, path string, into any) error {
	response, err := httpClient.Get("http://" + address + path)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", path, response.Status)
	}
	return json.NewDecoder(response.Body).Decode(into)
}

// replace fails the test if the shipped file no longer has what must be substituted.
func replace(t *testing.T, text, pattern, replacement string) string {
	t.Helper()
	expression := regexp.MustCompile(pattern)
	if !expression.MatchString(text) {
		t.Fatalf("no %s in\n%s", pattern, text)
	}
	return expression.ReplaceAllString(text, replacement)
}

// shortenWindows gives each range selector of a query a few scrapes.
func shortenWindows(text string) string {
	return regexp.MustCompile(`\[(\d+[smhd]|\$__rate_interval)\]`).ReplaceAllString(text, "[6s]")
}

func startDaemon(t *testing.T, arguments ...string) {
	t.Helper()
	log := filepath.Join(t.TempDir(), "log")
	daemon, err := harness.StartDaemon(arguments, log)
	harness.Must(t, err)
	t.Cleanup(func() {
		daemon.Kill()
		if t.Failed() {
			text := readFile(t, log)
			t.Logf("end of the log of %s:\n%s", arguments[0], text[max(0, len(text)-1500):])
		}
	})
}

type labels = map[string]string

// notification is one alert as the webhook received it.
type notification struct {
	Receiver    string `json:"-"`
	Status      string
	Labels      labels
	Annotations labels
}

// alertmanager runs with the shipped configuration, and records what its receivers get.
type alertmanager struct {
	address  string
	mutex    sync.Mutex
	received []notification
}

func (m *alertmanager) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var message struct{ Alerts []notification }
	if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	m.mutex.Lock()
	defer m.mutex.Unlock()
	for _, alert := range message.Alerts {
		alert.Receiver = strings.TrimPrefix(r.URL.Path, "/")
		m.received = append(m.received, alert)
	}
}

func startAlertmanager(t *testing.T) *alertmanager {
	t.Helper()
	m := &alertmanager{address: harness.FreeAddress(t)}
	webhook := httptest.NewServer(m)
	t.Cleanup(webhook.Close)
	config := replace(t, readFile(t, shipped("alertmanager.yaml")), `http://127\.0\.0\.1:5001`, webhook.URL)
	config = replace(t, config, `(group_wait|group_interval): \w+`, "$1: 1s")
	dir := t.TempDir()
	path := filepath.Join(dir, "alertmanager.yaml")
	writeFile(t, path, config)
	startDaemon(t, "prometheus-alertmanager", "--config.file="+path, "--storage.path="+dir,
		"--web.listen-address="+m.address, "--cluster.listen-address=")
	harness.Eventually(t, func() error { return getJSON(m.address, "/api/v2/status", new(any)) })
	return m
}

func (m *alertmanager) notifications() []notification {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return slices.Clone(m.received)
}

func hasLabels(got, want labels) bool {
	for name, value := range want {
		if got[name] != value {
			return false
		}
	}
	return true
}

// await waits until the newest notification with these labels has the status "firing" or "resolved".
func (m *alertmanager) await(t *testing.T, status, receiver string, want labels) {
	t.Helper()
	harness.Eventually(t, func() error {
		latest := map[string]string{}
		var found notification
		for _, n := range m.notifications() {
			latest[n.Labels["alertname"]+" "+n.Labels["instance"]] = n.Status
			if hasLabels(n.Labels, want) {
				found = n
			}
		}
		if found.Status != status || found.Receiver != receiver {
			return fmt.Errorf("%v is %q at %q, want %s at %s; received: %v", want, found.Status, found.Receiver, status, receiver, latest)
		}
		if found.Annotations["runbook_url"] == "" || strings.Contains(found.Annotations["description"], "<") {
			return fmt.Errorf("%v has the annotations %v", want, found.Annotations)
		}
		return nil
	})
}

// stack is a Prometheus with the shipped configuration and rules, and its Alertmanager. Only addresses and durations
// are substituted.
type stack struct {
	*alertmanager
	prometheus string
}

// startStack scrapes `targets`. `jobSettings` is YAML to append to the job.
func startStack(t *testing.T, targets []string, jobSettings string) *stack {
	t.Helper()
	s := &stack{alertmanager: startAlertmanager(t), prometheus: harness.FreeAddress(t)}
	dir := t.TempDir()
	rules := replace(t, shortenWindows(readFile(t, shipped("alerts.yaml"))), `for: \w+`, "for: 2s")
	writeFile(t, filepath.Join(dir, "alerts.yaml"), rules)
	config := replace(t, readFile(t, shipped("prometheus.yaml")), `(_interval): \w+`, "$1: 1s")
	config = replace(t, config, `127\.0\.0\.1:9093`, s.address)
	config = replace(t, config, `\['10\..*\]`, "['"+strings.Join(targets, "', '")+"']")
	path := filepath.Join(dir, "prometheus.yaml")
	writeFile(t, path, config+jobSettings)
	startDaemon(t, "prometheus", "--config.file="+path, "--storage.tsdb.path="+filepath.Join(dir, "data"),
		"--web.listen-address="+s.prometheus)
	s.awaitData(t, fmt.Sprintf("sum(up) == %d", len(targets)))
	return s
}

// query returns the labels of the series that have a number as their value.
func (s *stack) query(expression string) ([]labels, error) {
	var response struct {
		Data struct {
			Result []struct {
				Metric labels
				Value  model.SamplePair
			}
		}
	}
	if err := getJSON(s.prometheus, "/api/v1/query?query="+url.QueryEscape(expression), &response); err != nil {
		return nil, fmt.Errorf("%s: %w", expression, err)
	}
	var series []labels
	for _, sample := range response.Data.Result {
		if value := float64(sample.Value.Value); !math.IsNaN(value) && !math.IsInf(value, 0) {
			series = append(series, sample.Metric)
		}
	}
	return series, nil
}

// awaitData waits until each query has returned data.
func (s *stack) awaitData(t *testing.T, queries ...string) {
	t.Helper()
	harness.Eventually(t, func() error {
		queries = slices.DeleteFunc(slices.Clone(queries), func(query string) bool {
			series, err := s.query(query)
			return err == nil && len(series) > 0
		})
		if len(queries) > 0 {
			return fmt.Errorf("no data for:\n%s", strings.Join(queries, "\n"))
		}
		return nil
	})
}

// awaitHealthy waits until no alert is pending or firing, and checks that Prometheus could evaluate every rule. It
// allows for a busy test machine, and for the test certificates, which last a day.
func (s *stack) awaitHealthy(t *testing.T) {
	t.Helper()
	var response struct {
		Data struct {
			Groups []struct {
				Rules []struct{ Name, Health, LastError, State string }
			}
		}
	}
	allowed := regexp.MustCompile(`Slow|LateHeartbeats|CertificateExpiring`)
	harness.Eventually(t, func() error {
		if err := getJSON(s.prometheus, "/api/v1/rules", &response); err != nil {
			return err
		}
		for _, group := range response.Data.Groups {
			for _, r := range group.Rules {
				if r.Health != "ok" || r.State != "inactive" && !allowed.MatchString(r.Name) {
					return fmt.Errorf("rule %+v", r)
				}
			}
		}
		return nil
	})
}

// neverFired checks that no receiver got an alert whose name matches.
func (m *alertmanager) neverFired(t *testing.T, pattern string) {
	t.Helper()
	for _, n := range m.notifications() {
		if regexp.MustCompile(pattern).MatchString(n.Labels["alertname"]) {
			t.Fatalf("%s got %v", n.Receiver, n.Labels)
		}
	}
}
