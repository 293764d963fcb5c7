package kubernetes

import (
	_ "embed"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v2"

	"keelson/compat/upstream/suite"
)

//go:embed specs.txt
var specList string

// compactionSpec is part of the name of the one spec that waits for a compaction.
const compactionSpec = "has been compacted away"

// outsideServerSpec is part of the name of the spec that gives a pod the address of a public DNS server.
const outsideServerSpec = "should support configurable pod DNS nameservers"

// slowSpec matches the specs that run one at a time, and one that waits for five minutes.
var slowSpec = regexp.MustCompile(`\[Serial\]|CronJob should not schedule jobs when suspended`)

func simulatedNodeSpecs() []string {
	lines := strings.Split(strings.TrimSpace(specList), "\n")
	return slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, "#") })
}

func realNodeSpecs(upstream []string) []string {
	return slices.DeleteFunc(slices.Clone(upstream), func(name string) bool { return strings.Contains(name, outsideServerSpec) })
}

func selectSpecs(specs []string, config suite.Config) (names []string) {
	for _, name := range specs {
		if config.Selects(name) && !(config.Quick && slowSpec.MatchString(name)) {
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

// readUpstreamSpecs returns the names in Kubernetes' own list of conformance specs.
func readUpstreamSpecs(module string) (names []string, err error) {
	content, err := os.ReadFile(filepath.Join(module, "test/conformance/testdata/conformance.yaml"))
	if err != nil {
		return nil, err
	}
	var specs []struct{ Codename string }
	err = yaml.Unmarshal(content, &specs)
	for _, spec := range specs {
		names = append(names, specName(spec.Codename))
	}
	return names, err
}
