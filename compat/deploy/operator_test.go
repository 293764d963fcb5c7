package deploy

import (
	"os/exec"
	"path/filepath"
	"regexp"

	"keelson/compat/harness"
)

// testOperatorObjects runs the commands of the monitoring guide, and has the API server validate what they would apply.
func testOperatorObjects(r *release) {
	t := r.t
	r.define(t, "PrometheusRule", operatorModule, "example/prometheus-operator-crd/monitoring.coreos.com_prometheusrules.yaml")
	guide := read(t, harness.Root(), "docs", "operating", "monitoring.md")
	commands := regexp.MustCompile(`(?s)kubectl apply -f servicemonitor.yaml.*?kubectl apply -f -`).Find(guide)
	command := exec.Command("bash", "-ec", `kubectl() { cat "$3"; echo ---; }; `+string(commands))
	command.Dir = filepath.Join(harness.Root(), "deploy", "monitoring")
	output, err := command.Output()
	harness.Must(t, err)
	objects := parseYAML(t, string(output))
	if len(objects) != 2 || field(objects[1], "spec", "groups") == nil {
		t.Fatalf("expected a ServiceMonitor and a PrometheusRule:\n%.2000s", output)
	}
	for _, o := range objects {
		harness.Must(t, validate(r.api, r.namespace, o))
	}
}
