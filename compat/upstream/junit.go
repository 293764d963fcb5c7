package main

import (
	"encoding/xml"
	"fmt"
	"os"

	"keelson/compat/upstream/suite"
)

type junitFile struct {
	XMLName xml.Name     `xml:"testsuites"`
	Suites  []junitSuite `xml:"testsuite"`
}

type junitSuite struct {
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Seconds  string      `xml:"time,attr"`
	Cases    []junitCase `xml:"testcase"`
}

type junitCase struct {
	Name    string        `xml:"name,attr"`
	Class   string        `xml:"classname,attr"`
	Seconds string        `xml:"time,attr,omitempty"`
	Failure *junitMessage `xml:"failure"`
	Error   *junitMessage `xml:"error"`
	Skipped *junitMessage `xml:"skipped"`
	Note    string        `xml:"system-out,omitempty"`
}

type junitMessage struct {
	Message string `xml:"message,attr"`
	Details string `xml:",chardata"`
}

func writeJUnit(path string, reports []*report) error {
	var file junitFile
	for _, r := range reports {
		file.Suites = append(file.Suites, newJUnitSuite(r))
	}
	content, err := xml.MarshalIndent(file, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, fmt.Appendf(nil, "%s%s\n", xml.Header, content), 0o644)
}

func newJUnitSuite(r *report) junitSuite {
	s := junitSuite{Name: r.name + "." + string(r.backend), Seconds: fmt.Sprintf("%.3f", r.duration.Seconds())}
	for _, result := range r.results {
		test := junitCase{Name: result.Name, Class: s.Name, Seconds: fmt.Sprintf("%.3f", result.Duration.Seconds())}
		switch result.Outcome {
		case suite.Passed:
			test.Note = result.Reason
		case suite.Failed:
			test.Failure = &junitMessage{Message: result.Reason, Details: result.Output}
			s.Failures++
		case suite.Exception, suite.NotApplicable:
			test.Skipped = &junitMessage{Message: string(result.Outcome) + ": " + result.Reason}
			s.Skipped++
		}
		s.Cases = append(s.Cases, test)
	}
	if r.err != nil {
		s.Cases = append(s.Cases, junitCase{Name: "suite", Class: s.Name, Error: &junitMessage{Message: r.err.Error()}})
		s.Errors++
	}
	s.Tests = len(s.Cases)
	return s
}
