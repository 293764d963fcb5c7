// Package lab tests keelson-lab, the server that injects faults by a rule file (docs/experiments.md).
package lab

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"keelson/compat/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

const loadedLine = "injecting faults on purpose"

// lab is a server whose rules a test can change.
type lab struct {
	*harness.Server
	t    *testing.T
	file string
}

// labOptions makes a server read a new file without rules.
func labOptions(t *testing.T, options harness.Options) (harness.Options, string) {
	file := harness.TempFile(t, "faults.yaml", "rules: []")
	options.Binary = harness.MustValue(harness.LabBinary())(t)
	options.Env = append(options.Env, "ETCD_FAULT_RULES="+file)
	return options, file
}

func startLab(t *testing.T, options harness.Options) lab {
	options, file := labOptions(t, options)
	return lab{harness.Start(t, options), t, file}
}

// use returns when these rules apply. Each is the content of a YAML map.
func (l lab) use(rules ...string) {
	l.t.Helper()
	loads := strings.Count(l.Log(), loadedLine)
	text := fmt.Sprintf("# version %d\nrules: [", loads)
	for _, rule := range rules {
		text += "\n  {" + rule + "},"
	}
	l.write(text + "]")
	harness.Await(l.t, "the rules to be loaded", func() bool { return strings.Count(l.Log(), loadedLine) > loads })
}

func (l lab) write(text string) {
	harness.Must(l.t, os.WriteFile(l.file+".new", []byte(text), 0o600))
	harness.Must(l.t, os.Rename(l.file+".new", l.file))
}

func (l lab) faults(action, rule string) int {
	l.t.Helper()
	series := fmt.Sprintf("keelson_lab_faults_total{action=%q,rule=%q}", action, rule)
	return int(harness.MustValue(l.Metric(series))(l.t))
}

func onEveryBackend(t *testing.T, test func(*testing.T, lab)) {
	for _, kind := range harness.Backends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			test(t, startLab(t, harness.Options{Kind: kind}))
		})
	}
}

func TestTheProductionServerHasNoFaults(t *testing.T) {
	t.Parallel()
	file := harness.TempFile(t, "faults.yaml", "rules: [{action: fail-before}]")
	server := harness.Start(t, harness.Options{Kind: harness.Memory, Env: []string{"ETCD_FAULT_RULES=" + file}})
	harness.MustValue(harness.Connect(t, server).Put(t.Context(), "key", "value"))(t)

	output, err := exec.Command(server.Binary, "--fault-rules="+file).CombinedOutput()
	if err == nil || !strings.Contains(string(output), "fault-rules") {
		t.Errorf("the flag gave %v: %s", err, output)
	}
	program := string(harness.MustValue(os.ReadFile(server.Binary))(t))
	if strings.Contains(program, loadedLine) || strings.Contains(program, "keelson_lab_faults_total") {
		t.Error("the production server has code of the injector")
	}
}

func TestABadFileStopsTheStart(t *testing.T) {
	t.Parallel()
	options, file := labOptions(t, harness.Options{Kind: harness.Memory})
	harness.Must(t, os.WriteFile(file, []byte("rules:\n- action: delay\n  duration: soon\n"), 0o600))
	if err := harness.PrepareForTest(t, options).Start(); err == nil || !strings.Contains(err.Error(), "line 3: duration") {
		t.Errorf("with a bad rule: %v", err)
	}
	harness.Must(t, os.Remove(file))
	if err := harness.PrepareForTest(t, options).Start(); err == nil || !strings.Contains(err.Error(), "--fault-rules "+file) {
		t.Errorf("without the file: %v", err)
	}
}

func TestABadEditKeepsThePreviousRules(t *testing.T) {
	t.Parallel()
	server := startLab(t, harness.Options{Kind: harness.Memory})
	client := harness.Connect(t, server.Server)
	server.use("action: fail-before, operations: write", "name: mistyped, action: fail-before, prefix: /nowhere/")
	server.write("rules:\n- action: fail\n")
	harness.Must(t, server.AwaitLog("line 2: action", harness.Timeout))
	_, err := client.Put(t.Context(), "key", "value")
	expectTimeout(t, err)

	server.use()
	harness.MustValue(client.Put(t.Context(), "key", "value"))(t)
	if warnings := strings.Count(server.Log(), "has selected nothing"); warnings != 1 {
		t.Errorf("%d warnings for one rule that selected nothing", warnings)
	}
}
