package kubernetes

import (
	"regexp"
	"strings"

	"keelson/compat/upstream/suite"
)

var (
	// resultLine captures the state of a spec, which is empty if it passed.
	resultLine = regexp.MustCompile(`^[•S] (?:\[([A-Z]+)\] )?\[[0-9.]+ seconds\]`)
	// failedNode is the marker that Ginkgo inserts into the name of a failed spec.
	failedNode = regexp.MustCompile(`\[(It|(Just)?(Before|After)Each|DeferCleanup[^]]*)\]`)
)

// progressParser is an io.Writer that finds preliminary results in the output of `ginkgo -v`; the JSON report
// comes only at the end. Each spec has a block of lines with its name and its result, in either order.
type progressParser struct {
	specs   []string
	report  func(suite.Result)
	partial string // an incomplete line
	current suite.Result
}

func (p *progressParser) Write(data []byte) (int, error) {
	lines := strings.Split(p.partial+string(data), "\n")
	for _, line := range lines[:len(lines)-1] {
		p.parseLine(line)
	}
	p.partial = lines[len(lines)-1]
	return len(data), nil
}

func (p *progressParser) parseLine(line string) {
	switch match := resultLine.FindStringSubmatch(line); {
	case match != nil && match[1] == "":
		p.current.Outcome = suite.Passed
	case match != nil:
		p.current.Outcome, p.current.Reason = suite.Failed, strings.ToLower(match[1])+": see specs.log"
	case strings.HasPrefix(line, "[sig-"):
		nameAndLabels := specName(failedNode.ReplaceAllString(line, ""))
		for _, name := range p.specs {
			if strings.HasPrefix(nameAndLabels, name) {
				p.current.Name = name
			}
		}
	case strings.HasPrefix(line, "----------"):
		if p.current.Name != "" && p.current.Outcome != "" {
			p.report(p.current)
		}
		p.current = suite.Result{}
	}
}
