package cluster

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"keelson/compat/harness"
)

// TestTutorial types the commands of docs/tutorial.md into one shell, and compares their output with the page's.
func TestTutorial(t *testing.T) {
	t.Parallel()
	p := openPages(t)
	shell := openShell(p)
	for _, step := range harness.DocumentedSession(t, "tutorial.md") {
		harness.Eventually(t, func() error {
			_, err := shell.run(tutorialSettled)
			return err
		})
		harness.Eventually(t, func() error {
			output, err := shell.run(step.Command)
			if err == nil && maskTutorial(output) != maskTutorial(p.places.Replace(step.Output)) {
				err = fmt.Errorf("$ %sprinted:\n%sbut the page shows:\n%s", step.Command, output, step.Output)
			}
			if tutorialReads.MatchString(step.Command) {
				return err
			}
			return harness.Permanent(err)
		})
	}
}

// tutorialSettled succeeds once that has happened which a reader is too slow to overtake: every running member is
// healthy, and the first full backup exists.
const tutorialSettled = `(
	for n in 1 2 3; do
		test -e m$n.pid && kill -0 $(cat m$n.pid) || continue
		curl --silent --show-error --fail --noproxy '*' --max-time 20 http://127.0.0.$n:2379/health || exit
	done
	test ! -e m1.pid || keelson backup list --backup-url=backups | grep ^full/
)
`

// tutorialReads matches the commands that may be repeated, because a watch may lag and a busy machine may cause an
// election. All others must print the page's output at the first attempt.
var tutorialReads = regexp.MustCompile(`^(cat|tail) |etcdctl (get|member list|endpoint status) `)

// tutorialMasks cover what differs between runs. Keys, values, revisions and counts do not.
var tutorialMasks = []struct{ pattern, replacement string }{
	{`(?m)^bash: line \d+: +\d+ (Killed|Terminated) .*\n`, ""},
	{`\d{4}-?\d\d-?\d\dT[\d:.]+Z`, "TIME"},
	{`\b[0-9a-f]{8,16}\b`, "ID"},
	{`^m[123] leads`, "MEMBER leads"},
	{`\(\d+ bytes\)`, "(SIZE)"},
	{` in /.*/keelson-tutorial/`, " in DIRECTORY/"},
	{`(?m)^(downloading|reading) .*: \d+%\n`, ""},
}

func maskTutorial(output string) string {
	for _, mask := range tutorialMasks {
		output = regexp.MustCompile(mask.pattern).ReplaceAllString(output, mask.replacement)
	}
	return output
}

// pageShell is one Bash process, so functions, variables and background jobs last from one command to the next.
type pageShell struct {
	pages    *pages
	input    io.Writer
	commands int
}

func openShell(p *pages) *pageShell {
	t := p.t
	t.Helper()
	bash := exec.Command("bash")
	bash.Env = append(os.Environ(), "LC_ALL=C", "ETCDCTL_DIAL_TIMEOUT=1m", "ETCDCTL_COMMAND_TIMEOUT=1m")
	bash.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	shell := &pageShell{pages: p, input: harness.MustValue(bash.StdinPipe())(t)}
	harness.Must(t, bash.Start())
	t.Cleanup(func() {
		_ = syscall.Kill(-bash.Process.Pid, syscall.SIGKILL)
		_ = bash.Wait()
		logs, _ := filepath.Glob(filepath.Join(p.folder, "*", "*.log")) // left only by a session that failed
		for _, path := range logs {
			text, _ := os.ReadFile(path)
			t.Logf("the end of %s:\n%s", path, text[max(0, len(text)-4000):])
		}
	})
	// If the test's process dies, the shell's input ends, and the trap kills the shell's process group.
	harness.MustValue(shell.run("trap 'kill -9 -$$' EXIT; set -o pipefail\n" + strings.Join(p.known, "\n")))(t)
	return shell
}

// run returns a command's standard output and standard error. An exit status other than 0 is an error.
func (s *pageShell) run(command string) (string, error) {
	t := s.pages.t
	t.Helper()
	s.commands++ // a background job keeps its command's file open
	path := filepath.Join(s.pages.folder, fmt.Sprint("output-", s.commands))
	_, err := fmt.Fprintf(s.input, "{ %s\n} </dev/null &>%q; echo $? >%q\n",
		s.pages.places.Replace(command), path, path+".status")
	harness.Must(t, err)
	var status []byte
	harness.Await(t, command, func() bool {
		status, _ = os.ReadFile(path + ".status")
		return len(status) > 0
	})
	output := string(harness.MustValue(os.ReadFile(path))(t))
	return output, harness.Expect(string(status) == "0\n", "$ %s%sexit status %s", command, output, status)
}
