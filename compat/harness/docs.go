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

// ShellStep is a command of a documented shell session, and the output that the page shows for it.
type ShellStep struct{ Command, Output string }

// DocumentedSession returns the steps in the `console` blocks of a page in docs. A command starts with "$ " and
// continues on indented lines. The lines from there to the next command are its output.
func DocumentedSession(t testing.TB, page string) (steps []ShellStep) {
	t.Helper()
	text := MustValue(os.ReadFile(filepath.Join(Root(), "docs", page)))(t)
	inSession := false
	for line := range strings.Lines(string(text)) {
		switch last := len(steps) - 1; {
		case strings.HasPrefix(line, "```"):
			inSession = line == "```console\n"
		case !inSession:
		case strings.HasPrefix(line, "$ "):
			steps = append(steps, ShellStep{Command: strings.TrimPrefix(line, "$ ")})
		case last < 0:
			t.Fatalf("%s has output before its first command: %s", page, line)
		case strings.HasPrefix(line, " ") && steps[last].Output == "":
			steps[last].Command += line
		default:
			steps[last].Output += line
		}
	}
	if len(steps) == 0 {
		t.Fatalf("%s has no shell session", page)
	}
	return steps
}
