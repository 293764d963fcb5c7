package harness

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// DocumentedCommands returns the indented commands below a heading of a page in docs/operating, each on one line.
func DocumentedCommands(t testing.TB, page, heading string) (commands []string) {
	t.Helper()
	text := MustValue(os.ReadFile(filepath.Join(Root(), "docs", "operating", page)))(t)
	_, section, found := strings.Cut(string(text), "\n## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no heading %q", page, heading)
	}
	section, _, _ = strings.Cut(section, "\n## ")
	inFence := false
	for line := range strings.Lines(strings.ReplaceAll(section, "\\\n", " ")) {
		inFence = inFence != strings.HasPrefix(line, "```")
		if strings.HasPrefix(line, "    ") && !inFence {
			commands = append(commands, strings.TrimSpace(line))
		}
	}
	if len(commands) == 0 {
		t.Fatalf("%s has no commands under %q", page, heading)
	}
	return commands
}
