package released

import (
	"os/exec"
	"regexp"
	"strings"

	"keelson/compat/harness"
)

var (
	flagLine   = regexp.MustCompile(`(?m)^  (--[\w.-]+)`)
	familyLine = regexp.MustCompile(`(?m)^# TYPE (\S+ \S+)$`)
)

// Flags are those of the server and of its subcommands, which scripts know by name.
func Flags(binary string) ([]string, error) {
	var out []string
	for _, name := range []string{"", "migrate", "encryption status", "encryption rotate", "encryption verify",
		"encryption inspect", "backup now", "backup list", "backup verify", "backup prune", "restore", "inspect", "doctor",
		"bump-revision"} {
		command := append(strings.Fields(name), "--help")
		text, err := exec.Command(binary, command...).Output()
		if err != nil {
			return nil, err
		}
		for _, found := range flagLine.FindAllStringSubmatch(string(text), -1) {
			out = append(out, strings.Join(append([]string{"flag"}, append(command[:len(command)-1], found[1])...), " "))
		}
	}
	return out, nil
}

// paths of plain HTTP are those that probes and scripts ask for.
var paths = []string{"/debug/vars", "/health", "/livez", "/livez/serializable_read", "/metrics", "/readyz", "/readyz/data_corruption",
	"/readyz/linearizable_read", "/readyz/non_learner", "/readyz/serializable_read", "/version"}

// Served are the paths that a server answers, and the families of metrics that dashboards know, with their
// types. Each kind of store adds its own.
func Served(s *harness.Server) ([]string, error) {
	var out []string
	for _, path := range paths {
		if _, err := s.Get(path); err == nil {
			out = append(out, "route "+path)
		}
	}
	page, err := s.Metrics()
	for _, found := range familyLine.FindAllStringSubmatch(page, -1) {
		out = append(out, "metric "+found[1])
	}
	return out, err
}
