package main

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"

	"keelson/compat/harness"
)

// origin says what was measured, where and how. A field that cannot be determined is empty.
type origin struct {
	Version   string  `json:"version,omitempty"`
	Commit    string  `json:"commit,omitempty"` // of the checkout, with -dirty if it had changes
	Processor string  `json:"processor,omitempty"`
	MemoryGiB float64 `json:"memory_gib,omitempty"`
	Command   string  `json:"command,omitempty"` // without the flags that name local paths
}

func currentOrigin() origin {
	o := origin{Command: "./dev bench"}
	flag.Visit(func(f *flag.Flag) {
		if f.Name != "json" && f.Name != "dir" {
			o.Command += fmt.Sprintf(" -%s=%s", f.Name, f.Value)
		}
	})
	if binary, err := harness.KeelsonBinary(); err == nil {
		text, _ := exec.Command(binary, "--version").Output()
		o.Version = firstGroup(`(?i)keelson\D*(\d\S*)`, text)
	}
	text, _ := exec.Command("git", "-C", harness.Root(), "describe", "--always", "--dirty", "--exclude=*").Output()
	o.Commit = strings.TrimSpace(string(text))
	text, _ = os.ReadFile("/proc/cpuinfo")
	o.Processor = firstGroup(`model name\s*: (.*)`, text)
	text, _ = os.ReadFile("/proc/meminfo")
	if mebibytes, err := statusMiB(string(text), "MemTotal"); err == nil {
		o.MemoryGiB = mebibytes / 1024
	}
	return o
}

func firstGroup(pattern string, text []byte) string {
	if match := regexp.MustCompile(pattern).FindSubmatch(text); match != nil {
		return strings.TrimSpace(string(match[1]))
	}
	return ""
}
