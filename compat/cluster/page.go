package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"keelson/compat/harness"
)

var (
	assigns = regexp.MustCompile(`^(export )?[A-Z_]+=`)
	// A command with a variable of its own, which must run once and not be kept as an assignment.
	prefixed = regexp.MustCompile(`^[A-Z_]+=\S+ etcdctl `)
	serves   = regexp.MustCompile(`^(keelson|etcd) --name`)
)

// pages runs the commands of the documentation as they stand there. Its machines 10.0.0.N are 127.0.0.N, with free
// ports in place of etcd's, and each has a /var/lib of its own.
type pages struct {
	t       *testing.T
	folder  string
	places  *strings.Replacer
	known   []string // assignments so far
	servers map[string]*harness.Daemon

	bootstrapping bool // there may be no quorum yet, so commands do not wait for the servers
}

func openPages(t *testing.T) *pages {
	t.Helper()
	p := &pages{t: t, folder: t.TempDir(), servers: map[string]*harness.Daemon{}}
	client, err := harness.FreePort()
	harness.Must(t, err)
	peer, err := harness.FreePort()
	harness.Must(t, err)
	p.places = strings.NewReplacer("10.0.0.", "127.0.0.", ":2379", fmt.Sprintf(":%d", client),
		":2380", fmt.Sprintf(":%d", peer), "/var/lib/", p.folder+"/$NAME-")
	keelson, err := harness.KeelsonBinary()
	harness.Must(t, err)
	harness.Must(t, os.Symlink(keelson, filepath.Join(p.folder, "keelson")))
	for _, name := range []string{"etcd", "etcdctl", "etcdutl"} {
		path, err := harness.Tool(name)
		harness.Must(t, err)
		harness.Must(t, os.Symlink(path, filepath.Join(p.folder, name)))
	}
	p.known = []string{"export PATH=" + p.folder + ":$PATH", "cd " + p.folder}
	t.Cleanup(func() {
		for name := range p.servers {
			p.kill(name)
		}
	})
	return p
}

// follow runs the commands below a heading, with some words exchanged: old, new, old, new...
func (p *pages) follow(page, heading string, exchanged ...string) {
	p.t.Helper()
	for _, command := range harness.DocumentedCommands(p.t, page, heading) {
		p.do(command, exchanged...)
	}
}

// onThreeMachines runs commands that are written for m1 on m1, m2 and m3, then waits until all three serve.
func (p *pages) onThreeMachines(commands []string, exchanged ...string) {
	p.t.Helper()
	p.bootstrapping = true
	for _, n := range []string{"1", "2", "3"} {
		for _, command := range commands {
			p.do(strings.Replace(command, "NAME=m1 IP=10.0.0.1", "NAME=m"+n+" IP=10.0.0."+n, 1), exchanged...)
		}
	}
	p.bootstrapping = false
	p.awaitServers()
}

func (p *pages) do(command string, exchanged ...string) {
	p.t.Helper()
	command = strings.NewReplacer(exchanged...).Replace(command)
	switch {
	case assigns.MatchString(command) && !prefixed.MatchString(command):
		p.known = append(p.known, p.evaluated(p.places.Replace(command)))
	case serves.MatchString(command):
		p.serve(command)
	default:
		p.run(command)
	}
}

// evaluated asks once for what an assignment takes from the cluster.
func (p *pages) evaluated(assignment string) string {
	p.t.Helper()
	name, _, asks := strings.Cut(assignment, "=$(")
	if !asks {
		return assignment
	}
	p.awaitServers()
	script := p.script(assignment + "\ntest \"$" + name + "\"; declare -p " + name)
	out, err := exec.Command("timeout", append([]string{"60"}, script...)...).Output()
	if err != nil {
		p.t.Fatalf("%s: %v", assignment, err)
	}
	return string(out)
}

func (p *pages) script(command string) []string {
	return []string{"bash", "-ec", strings.Join(append(append([]string{}, p.known...), command), "\n")}
}

// run repeats what a cluster refuses until its members have heard each other for long enough.
func (p *pages) run(command string) {
	p.t.Helper()
	if !p.bootstrapping {
		p.awaitServers()
	}
	script := p.script(p.places.Replace(command))
	harness.Eventually(p.t, func() error {
		out, err := exec.Command("timeout", append([]string{"60"}, script...)...).CombinedOutput()
		if err == nil {
			p.t.Logf("%s\n%s", command, out)
		} else if !strings.Contains(string(out), "unhealthy cluster") {
			p.t.Fatalf("%s: %v\n%s", command, err, out)
		}
		return harness.Expect(err == nil, "%s: %v\n%s", command, err, out)
	})
}

func (p *pages) log(name string) string { return filepath.Join(p.folder, name+".log") }

// serve starts a server, which need not be ready before the next one starts.
func (p *pages) serve(command string) {
	p.t.Helper()
	name, err := exec.Command("bash", p.script("echo $NAME")[1:]...).Output()
	harness.Must(p.t, err)
	member := strings.TrimSpace(string(name))
	_ = os.Remove(p.log(member))
	p.servers[member], err = harness.StartDaemon(p.script("exec "+p.places.Replace(command)), p.log(member))
	harness.Must(p.t, err)
}

func (p *pages) awaitServers() {
	p.t.Helper()
	for name, server := range p.servers {
		harness.Eventually(p.t, func() error {
			text, err := os.ReadFile(p.log(name))
			harness.Must(p.t, err)
			if strings.Contains(string(text), "ready to serve client requests") {
				return nil
			}
			if err := server.Err(); err != nil {
				p.t.Fatalf("%s: %v\n%s", name, err, text)
			}
			return fmt.Errorf("%s is not ready:\n%s", name, text)
		})
	}
}

func (p *pages) kill(name string) {
	p.servers[name].Kill()
	delete(p.servers, name)
}
