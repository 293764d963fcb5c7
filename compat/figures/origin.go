package figures

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"

	"keelson/compat/harness"
)

// Origin says what was measured, where and how. A field that cannot be determined is empty.
type Origin struct {
	Version   string  `json:"version,omitempty"` // of Keelson
	Commit    string  `json:"commit,omitempty"`  // of the checkout, with -dirty if it had changes
	Processor string  `json:"processor,omitempty"`
	MemoryGiB float64 `json:"memory_gib,omitempty"`
	Command   string  `json:"command,omitempty"`
}

// CurrentOrigin describes this checkout and machine.
func CurrentOrigin(command string) Origin {
	o := Origin{Command: command}
	if binary, err := harness.KeelsonBinary(); err == nil {
		text, _ := exec.Command(binary, "--version").Output()
		o.Version = firstGroup(`(?i)keelson\D*(\d\S*)`, text)
	}
	text, _ := exec.Command("git", "-C", harness.Root(), "describe", "--always", "--dirty", "--exclude=*").Output()
	o.Commit = strings.TrimSpace(string(text))
	text, _ = os.ReadFile("/proc/cpuinfo")
	o.Processor = firstGroup(`model name\s*: (.*)`, text)
	text, _ = os.ReadFile("/proc/meminfo")
	if kibibytes, err := strconv.ParseFloat(firstGroup(`MemTotal:\s*(\d+)`, text), 64); err == nil {
		o.MemoryGiB = kibibytes / (1 << 20)
	}
	return o
}

func firstGroup(pattern string, text []byte) string {
	if match := regexp.MustCompile(pattern).FindSubmatch(text); match != nil {
		return strings.TrimSpace(string(match[1]))
	}
	return ""
}
