package kubernetes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"keelson/compat/harness"
	"keelson/compat/localkube"
	"keelson/compat/upstream/suite"
)

// runSpecs sends a preliminary result as each spec ends, and the final results when Ginkgo has written its report.
func runSpecs(ctx context.Context, j job) error {
	const reportFile = "report.json"
	log, err := os.Create(j.logFile("specs"))
	if err != nil {
		return err
	}
	defer log.Close()
	sendResult := func(result suite.Result) { send(event{Result: &result}) }
	output := io.MultiWriter(log, &progressParser{specs: j.Specs, report: sendResult})
	command := exec.CommandContext(ctx, "ginkgo", fmt.Sprintf("--procs=%d", j.Parallel),
		"--focus="+focus(j.Specs), "--timeout=4h", "--no-color", "--silence-skips", "-v",
		"--output-dir="+localkube.Path(), "--json-report="+reportFile, filepath.Join(harness.ToolsDir(), "kube-e2e.test"), "--",
		"--kubeconfig="+localkube.AdministratorKubeconfig(), "--provider=skeleton", "--dump-logs-on-failure=false")
	command.Stdout, command.Stderr = output, output
	command.WaitDelay = 10 * time.Second // the children of a killed Ginkgo may keep its output open
	runErr := command.Run()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	var results []suite.Result
	content, err := os.ReadFile(localkube.Path(reportFile))
	if err == nil {
		results, err = parseReport(content, j.Specs)
	}
	for _, result := range results {
		sendResult(result)
		if result.Outcome == suite.Failed {
			runErr = nil // this explains Ginkgo's exit status
		}
	}
	if err := errors.Join(runErr, err); err != nil {
		return fmt.Errorf("ginkgo failed: %w; see %s", err, log.Name())
	}
	return nil
}

// specReport holds the fields of Ginkgo's SpecReport that results need.
type specReport struct {
	ContainerHierarchyTexts    []string
	LeafNodeType, LeafNodeText string
	State                      string
	RunTime                    time.Duration
	CapturedGinkgoWriterOutput string
	Failure                    struct{ Message string }
}

// parseReport returns the results of the selected specs, and an error if the suite's setup or teardown failed.
// A skipped spec counts as failed.
func parseReport(content []byte, selected []string) (results []suite.Result, err error) {
	var reports []struct{ SpecReports []specReport }
	if err := json.Unmarshal(content, &reports); err != nil {
		return nil, fmt.Errorf("invalid report: %w", err)
	}
	for _, report := range reports {
		for _, spec := range report.SpecReports {
			result := spec.result()
			if slices.Contains(selected, result.Name) {
				results = append(results, result)
			} else if spec.LeafNodeType != "It" && result.Outcome == suite.Failed && err == nil {
				err = fmt.Errorf("%s %s", spec.LeafNodeType, result.Reason)
			}
		}
	}
	return results, err
}

func (s specReport) result() suite.Result {
	result := suite.Result{Name: specName(append(s.ContainerHierarchyTexts, s.LeafNodeText)...),
		Outcome: suite.Passed, Duration: s.RunTime}
	if s.State != "passed" {
		result.Outcome = suite.Failed
		result.Reason = fmt.Sprintf("%s: %.300s", s.State, strings.Join(strings.Fields(s.Failure.Message), " "))
		result.Output = s.Failure.Message + "\n\n" + s.CapturedGinkgoWriterOutput
	}
	return result
}
