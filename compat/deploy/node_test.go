package deploy

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

// The fields of a pod that decide how its process runs.
type podSpec struct {
	Containers      []container
	Volumes         []volume
	SecurityContext struct{ RunAsUser, RunAsGroup, FsGroup int }
}

type container struct {
	Image         string
	Command, Args []string
	Env           []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef                      *struct{ FieldPath string }
			ConfigMapKeyRef, SecretKeyRef *struct{ Name, Key string }
		}
	}
	EnvFrom []struct{ SecretRef struct{ Name string } }
	Ports   []struct {
		Name          string
		ContainerPort int
	}
	VolumeMounts                                []struct{ Name, MountPath, SubPath string }
	StartupProbe, LivenessProbe, ReadinessProbe *probe
}

type probe struct {
	HTTPGet struct {
		Host, Path string
		Port       any
	}
}

type volume struct {
	Name   string
	Secret *struct {
		SecretName  string
		DefaultMode os.FileMode
	}
	PersistentVolumeClaim *struct{ ClaimName string }
	HostPath              *struct{ Path string }
	EmptyDir              *struct{}
	Projected             *struct {
		Sources []struct {
			ServiceAccountToken struct{ Audience, Path string }
		}
	}
}

// port resolves the number or the name of a port.
func (c container) port(reference any) string {
	for _, port := range c.Ports {
		if port.Name == reference {
			return fmt.Sprint(port.ContainerPort)
		}
	}
	return fmt.Sprint(reference)
}

// node runs processes in place of containers. Any user can enter its directory.
type node struct {
	t       *testing.T
	dir     string
	keelson string
	ports   map[string]int // by HOST:PORT
}

func newNode(t *testing.T) *node {
	t.Helper()
	dir, err := os.MkdirTemp("", "keelson-deploy-")
	harness.Must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	harness.Must(t, os.Chmod(dir, 0o755))
	binary, err := harness.KeelsonBinary()
	harness.Must(t, err)
	n := &node{t: t, dir: dir, keelson: filepath.Join(dir, "keelson"), ports: map[string]int{}}
	// The build may be in root's home. Another program writes the copy, because a child that another test forks would inherit
	// our descriptor and make the file busy.
	harness.Must(t, exec.Command("install", "--mode=755", binary, n.keelson).Run())
	return n
}

// address gives each host and port its own free port on loopback.
func (n *node) address(host, port string) string {
	key := host + ":" + port
	if n.ports[key] == 0 {
		free, err := harness.FreePort()
		harness.Must(n.t, err)
		n.ports[key] = free
	}
	return fmt.Sprintf("127.0.0.1:%d", n.ports[key])
}

// sandbox is what a process sees of the network and the file system.
type sandbox struct {
	node    *node
	name    string
	resolve func(host string) string // to the name that node.address knows; nil keeps it
	mounts  map[string]string        // directories by mount path
	user    []string                 // options of setpriv
}

var (
	httpURL      = regexp.MustCompile(`(https?://)([^/:,]+):(\d+)`)
	absolutePath = regexp.MustCompile(`^([^=]*=(?:native:)?)(/.*)$`)
)

// localize maps the URLs and the path in a flag or a NAME=value pair.
func (s sandbox) localize(text string) string {
	text = httpURL.ReplaceAllStringFunc(text, func(url string) string {
		parts := httpURL.FindStringSubmatch(url)
		if s.resolve != nil {
			parts[2] = s.resolve(parts[2])
		}
		return parts[1] + s.node.address(parts[2], parts[3])
	})
	if parts := absolutePath.FindStringSubmatch(text); parts != nil {
		for _, mount := range slices.Backward(slices.Sorted(maps.Keys(s.mounts))) { // the innermost first
			if rest, found := strings.CutPrefix(parts[2]+"/", mount+"/"); found {
				return parts[1] + filepath.Join(s.mounts[mount], rest)
			}
		}
	}
	return text
}

func (s sandbox) localizeAll(texts []string) (out []string) {
	for _, text := range texts {
		out = append(out, s.localize(text))
	}
	return out
}

// process is a server or a command that was started in a sandbox.
type process struct {
	*harness.Daemon
	sandbox
	logFile string
}

// start runs a program with these variables only. It is killed when the test ends.
func (s sandbox) start(program string, args, env []string) *process {
	t := s.node.t
	t.Helper()
	log, err := os.CreateTemp(s.node.dir, s.name+"-*.log")
	harness.Must(t, err)
	harness.Must(t, log.Close())
	daemon, err := harness.StartDaemon(slices.Concat([]string{"setpriv", "--pdeathsig=KILL"}, s.user,
		[]string{"env", "-i"}, s.localizeAll(env), []string{program}, s.localizeAll(args)), log.Name())
	harness.Must(t, err)
	p := &process{daemon, s, log.Name()}
	t.Cleanup(func() {
		daemon.Kill()
		if t.Failed() {
			text := p.log()
			t.Logf("end of the log of %s:\n%s", s.name, text[max(0, len(text)-2000):])
		}
	})
	return p
}

func (p *process) log() string { return string(read(p.node.t, p.logFile)) }

// wait returns how the process ended, such as "exit status 0".
func (p *process) wait() string {
	p.node.t.Helper()
	select {
	case <-p.Exited():
	case <-time.After(timeout):
		p.node.t.Fatalf("%s still runs", p.name)
	}
	return p.Ending()
}

// pod is the process of a pod's only container.
type pod struct {
	*process
	container
}

func (p *pod) probe(definition *probe) error {
	request := definition.HTTPGet
	if request.Host == "" {
		request.Host = "0.0.0.0"
	}
	_, err := httpGet(p.localize("http://"+request.Host+":"+p.port(request.Port)+request.Path), nil)
	return err
}

// await waits until the probes succeed, and fails at once if the process exits.
func (p *pod) await(probes ...*probe) {
	t := p.node.t
	t.Helper()
	for _, definition := range probes {
		harness.Eventually(t, func() error {
			select {
			case <-p.Exited():
				t.Fatalf("%s ended: %s", p.name, p.Ending())
			default:
			}
			return p.probe(definition)
		})
	}
}

func (p *pod) awaitReady() {
	p.node.t.Helper()
	if p.StartupProbe != nil {
		p.await(p.StartupProbe)
	}
	p.await(p.LivenessProbe, p.ReadinessProbe)
}
