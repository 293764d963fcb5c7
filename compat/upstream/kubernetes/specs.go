package kubernetes

import (
	"context"
	_ "embed"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"keelson/compat/upstream/suite"
)

//go:embed specs.txt
var specList string

// compactionSpec is part of the name of the one spec that waits for a compaction.
const compactionSpec = "has been compacted away"

// slowSpec matches the specs that run one at a time, and one that waits for five minutes.
var slowSpec = regexp.MustCompile(`\[Serial\]|CronJob should not schedule jobs when suspended`)

func selectSpecs(config suite.Config) (names []string) {
	for name := range strings.SplitSeq(strings.TrimSpace(specList), "\n") {
		if !strings.HasPrefix(name, "#") && config.Selects(name) && !(config.Quick && slowSpec.MatchString(name)) {
			names = append(names, name)
		}
	}
	return names
}

// focus returns a value for Ginkgo's --focus that matches these specs and no others. It must be exact, because
// a spec that needs a container would wait for minutes.
func focus(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = strings.ReplaceAll(regexp.QuoteMeta(name), " ", " +")
	}
	return "^Kubernetes e2e suite (?:" + strings.Join(quoted, "|") + ")$"
}

// specName joins the texts of a spec and its containers with single spaces.
func specName(texts ...string) string {
	return strings.Join(strings.Fields(strings.Join(texts, " ")), " ")
}

// countUpstreamSpecs counts the entries in Kubernetes' own list of conformance specs.
func countUpstreamSpecs(ctx context.Context) (int, error) {
	module, err := suite.ModuleDir(ctx, toolsManifest, "k8s.io/kubernetes")
	if err != nil {
		return 0, err
	}
	list, err := os.ReadFile(filepath.Join(module, "test/conformance/testdata/conformance.yaml"))
	return strings.Count(string(list), "\n  codename: "), err
}
