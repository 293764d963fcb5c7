package monitoring

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/model"
	"go.yaml.in/yaml/v2"

	"keelson/compat/harness"
)

// ruleCase is one input for `promtool test rules`, and the alerts of one name that it must raise.
type ruleCase struct {
	alert string
	// Each is "name{labels} values". The labels job="keelson" and instance="a" are added unless present. The values,
	// one per minute, are a constant, "+N" for a counter that grows by N, or promtool's own notation.
	series []string
	// severities is empty if the alert must not fire.
	severities  []string
	labels      map[string]string // besides job and severity
	description string
}

type object = map[string]any

func inputSeries(text string) object {
	selector, values, hasLabels := strings.Cut(text, "} ")
	if !hasLabels {
		selector, values, _ = strings.Cut(text, " ")
		selector += "{"
	}
	name, labels, _ := strings.Cut(selector, "{")
	for _, label := range [][2]string{{"job", "keelson"}, {"instance", "a"}} {
		if !strings.Contains(labels, label[0]+"=") {
			labels = fmt.Sprintf("%s=%q,%s", label[0], label[1], labels)
		}
	}
	switch {
	case strings.HasPrefix(values, "+"):
		values = "0" + values + "x100"
	case !strings.Contains(values, "x"):
		values += "+0x100"
	}
	return object{"series": name + "{" + labels + "}", "values": values}
}

// promtoolTest checks the alert five minutes after the slowest rule of that name could have fired.
func promtoolTest(c ruleCase, rules []rule) object {
	var inputs, expected []object
	for _, series := range c.series {
		inputs = append(inputs, inputSeries(series))
	}
	var pending model.Duration
	for _, r := range rules {
		if r.Alert != c.alert {
			continue
		}
		pending = max(pending, r.For)
		if slices.Contains(c.severities, r.Labels["severity"]) {
			labels := map[string]string{"job": "keelson", "severity": r.Labels["severity"]}
			maps.Copy(labels, c.labels)
			maps.DeleteFunc(labels, func(_, value string) bool { return value == "" })
			annotations := maps.Clone(r.Annotations)
			annotations["description"] = c.description
			expected = append(expected, object{"exp_labels": labels, "exp_annotations": annotations})
		}
	}
	return object{
		"name": fmt.Sprint(c.series), "interval": "1m", "input_series": inputs,
		"alert_rule_test": []object{{
			"alertname": c.alert, "eval_time": pending + model.Duration(5*time.Minute), "exp_alerts": expected}},
	}
}

func TestRulesWithPromtool(t *testing.T) {
	t.Parallel()
	rules := shippedRules(t)
	var tests []object
	for _, c := range ruleCases {
		tests = append(tests, promtoolTest(c, rules))
	}
	text, err := yaml.Marshal(object{"rule_files": []string{shipped("alerts.yaml")}, "tests": tests})
	harness.Must(t, err)
	path := filepath.Join(t.TempDir(), "tests.yaml")
	writeFile(t, path, string(text))
	run(t, "promtool", "test", "rules", path)
}

func TestEachRuleHasAFiringAndAQuietCase(t *testing.T) {
	rules := shippedRules(t)
	for _, r := range rules {
		outcomes := map[bool]bool{}
		for _, c := range ruleCases {
			if c.alert == r.Alert {
				outcomes[slices.Contains(c.severities, r.Labels["severity"])] = true
			}
		}
		if !outcomes[true] || !outcomes[false] {
			t.Errorf("%s %v: has a firing case %v, a quiet case %v", r.Alert, r.Labels, outcomes[true], outcomes[false])
		}
	}
	// promtoolTest would expect nothing of a rule that does not exist.
	for _, c := range ruleCases {
		var severities []string
		for _, r := range rules {
			if r.Alert == c.alert {
				severities = append(severities, r.Labels["severity"])
			}
		}
		unknown := func(severity string) bool { return !slices.Contains(severities, severity) }
		if len(severities) == 0 || slices.ContainsFunc(c.severities, unknown) {
			t.Errorf("there is no rule %s %v", c.alert, c.severities)
		}
	}
}
