// Package monitoring tests the files in deploy/monitoring with Prometheus' own tools, and with a real Prometheus and
// Alertmanager that watch real servers. It needs Debian's packages prometheus and prometheus-alertmanager.
package monitoring

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/common/model"
	"go.yaml.in/yaml/v2"

	"keelson/compat/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func shipped(name string) string { return filepath.Join(harness.Root(), "deploy", "monitoring", name) }

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	harness.Must(t, err)
	return string(text)
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	harness.Must(t, os.WriteFile(path, []byte(text), 0o600))
}

func run(t *testing.T, program string, arguments ...string) string {
	t.Helper()
	output, err := exec.Command(program, arguments...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", program, arguments, err, output)
	}
	return string(output)
}

type rule struct {
	Alert, Expr         string
	For                 model.Duration
	Labels, Annotations map[string]string
}

func shippedRules(t *testing.T) []rule {
	t.Helper()
	var file struct {
		Groups []struct {
			Name  string
			Rules []rule
		}
	}
	harness.Must(t, yaml.UnmarshalStrict([]byte(readFile(t, shipped("alerts.yaml"))), &file))
	var rules []rule
	for _, group := range file.Groups {
		rules = append(rules, group.Rules...)
	}
	return rules
}

func alertNames(t *testing.T) []string {
	t.Helper()
	var names []string
	for _, r := range shippedRules(t) {
		names = append(names, r.Alert)
	}
	return slices.Compact(names)
}

func TestToolsAcceptTheFiles(t *testing.T) {
	run(t, "promtool", "check", "config", "--lint-fatal", shipped("prometheus.yaml"))
	run(t, "promtool", "check", "rules", "--lint-fatal", shipped("alerts.yaml"))
	run(t, "amtool", "check-config", shipped("alertmanager.yaml"))
}

func TestEachAlertLinksToItsRunbook(t *testing.T) {
	page := readFile(t, filepath.Join(harness.Root(), "docs", "operating", "runbooks.md"))
	var sections []string
	for _, heading := range regexp.MustCompile(`(?m)^### (.*)$`).FindAllStringSubmatch(page, -1) {
		sections = append(sections, heading[1])
	}
	if names := alertNames(t); !slices.Equal(sections, names) {
		t.Errorf("runbooks.md has the sections\n%v\nand alerts.yaml the alerts\n%v", sections, names)
	}
	for _, r := range shippedRules(t) {
		want := "file:///usr/share/doc/keelson/runbooks.md#" + strings.ToLower(r.Alert)
		if got := r.Annotations["runbook_url"]; got != want {
			t.Errorf("%s links to %q, want %q", r.Alert, got, want)
		}
	}
}
