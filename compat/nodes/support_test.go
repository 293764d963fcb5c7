// Package nodes tests `./dev kube`, the Helm chart and kubeadm on real nodes. It is `./dev prove nodes`, and needs root.
package nodes

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"keelson/compat/harness"
	"keelson/compat/harness/builder"
	"keelson/compat/localkube"
	"keelson/compat/localkube/registry"
	"keelson/compat/upstream/netns"
)

const (
	imageVariable = "KEELSON_IMAGE_ARCHIVE" // set only inside the namespaces
	// nextTag is a second name of the image, to upgrade to.
	nextTag     = "0.999.0"
	stepTimeout = 10 * time.Minute
)

// prepare installs and builds what the nodes need, and returns the archive of Keelson's image.
var prepare = sync.OnceValues(func() (string, error) {
	ctx, dir := context.Background(), filepath.Join(harness.BuildFolder(), "nodes")
	if err := builder.Packages(ctx, localkube.NodePackages...); err != nil {
		return "", err
	}
	if err := builder.Tools(ctx, slices.Concat(localkube.ControlPlaneTools, localkube.NodeTools)...); err != nil {
		return "", err
	}
	_, err := localkube.Run(ctx, `rm -rf "$1"; cpack --config "$2/CPackConfig.cmake" -B "$1"; "$3" "$1"/*.deb "$1/image.tar"`,
		"bash", "-es", dir, harness.BuildFolder(), filepath.Join(harness.Root(), "deploy", "image", "build"))
	return filepath.Join(dir, "image.tar"), err
})

// sandbox is a test that runs inside the namespaces of a workspace.
type sandbox struct {
	*testing.T
	*localkube.Supervisor
	ctx      context.Context
	registry *registry.Registry // has Keelson's image, under its own tag and nextTag
}

// inSandbox runs the calling top-level test again in new namespaces, and calls `body` there.
func inSandbox(t *testing.T, body func(*sandbox)) {
	if archive := os.Getenv(imageVariable); archive != "" {
		s := &sandbox{T: t}
		s.ctx, s.Supervisor = localkube.Supervise(t.Context(), os.Getenv("LOG_DIR"))
		s.registry = harness.MustValue(localkube.NewRegistry(s.ctx))(t)
		names := harness.MustValue(s.registry.Load(archive))(t)
		harness.Must(t, s.registry.Alias("localhost/keelson:"+nextTag, names[0]))
		body(s)
		return
	}
	t.Parallel()
	archive := harness.MustValue(prepare())(t)
	logs := filepath.Join(filepath.Dir(archive), t.Name())
	harness.Must(t, os.Mkdir(logs, 0o700))
	workspace := harness.MustValue(localkube.NewWorkspace())(t)
	defer func() { harness.Must(t, workspace.Remove()) }()
	harness.Must(t, workspace.PrepareNodes())
	command := workspace.Command(t.Context(), "-test.run=^"+t.Name()+"$", "-test.v")
	command.Env = append(command.Env, imageVariable+"="+archive, "LOG_DIR="+logs, "KEELSON_ROOT="+harness.Root())
	output := harness.MustValue(os.Create(filepath.Join(logs, "test.log")))(t)
	defer output.Close()
	command.Stdout, command.Stderr = output, output
	err := netns.Run(command)
	t.Log(strings.ReplaceAll(string(harness.MustValue(os.ReadFile(output.Name()))(t)), "\n---", "\n"))
	if err != nil {
		t.Errorf("%v; the logs are in %s", err, logs)
	}
}

// try runs a shell script, after `prefix` if that is a Machine.Command.
func (s *sandbox) try(script string, prefix ...string) (string, error) {
	ctx, cancel := context.WithTimeoutCause(s.ctx, stepTimeout, fmt.Errorf("timed out: %s", script))
	defer cancel()
	output, err := localkube.Run(ctx, "", append(prefix, "bash", "-eo", "pipefail", "-c", script)...)
	return strings.TrimSpace(output), err
}

// run is try for a script that must succeed.
func (s *sandbox) run(script string, prefix ...string) string {
	s.Helper()
	output, err := s.try(script, prefix...)
	if err != nil {
		pods, _ := s.try("kubectl get pods --all-namespaces --output=wide; kubectl get events --all-namespaces | tail -20")
		s.Fatalf("%v\n%s", err, pods)
	}
	return output
}

// await repeats a script until it succeeds.
func (s *sandbox) await(script string) {
	s.Helper()
	s.run("until (" + script + ") >/dev/null 2>&1; do sleep 1; done")
}

// step logs how long an action took.
func (s *sandbox) step(name string, action func()) {
	s.Helper()
	start := time.Now()
	action()
	s.Logf("%s: %s", name, time.Since(start).Round(time.Second))
}

// repeater makes five numbered requests a second, one at a time.
type repeater struct {
	stop func() // returns after the last request

	lock      sync.Mutex
	succeeded []int
	failures  []error
}

func repeat(t *testing.T, request func(number int) error) *repeater {
	workers := harness.NewWorkers(t)
	r := &repeater{stop: workers.Stop}
	workers.Repeat(200*time.Millisecond, func(_ context.Context, number int) {
		err := request(number)
		r.lock.Lock()
		if err == nil {
			r.succeeded = append(r.succeeded, number)
		} else {
			r.failures = append(r.failures, fmt.Errorf("%s: %w", time.Now().Format(time.TimeOnly), err))
		}
		r.lock.Unlock()
	})
	return r
}

// results waits for one more success, so that they cover all the time before the call.
func (r *repeater) results(t *testing.T) (succeeded []int, failures []error) {
	t.Helper()
	before := -1
	harness.Eventually(t, func() error {
		r.lock.Lock()
		defer r.lock.Unlock()
		if succeeded, failures = slices.Clone(r.succeeded), slices.Clone(r.failures); before < 0 {
			before = len(succeeded)
		}
		return harness.Expect(len(succeeded) > before, "no request succeeds: %v", failures[max(0, len(failures)-1):])
	})
	return succeeded, failures
}

// expectWrites checks that a listing has the word write-N for each number.
func expectWrites(t *testing.T, numbers []int, listing string) {
	t.Helper()
	stored := strings.FieldsFunc(listing, func(r rune) bool { return r == '/' || r == '\n' })
	for _, number := range numbers {
		if !slices.Contains(stored, writeName(number)) {
			t.Fatalf("the acknowledged %s was lost", writeName(number))
		}
	}
	t.Logf("all %d acknowledged writes are stored", len(numbers))
}

func writeName(number int) string { return fmt.Sprintf("write-%d", number) }

// createConfigMaps writes to the API of the cluster in a kubeconfig.
func createConfigMaps(t *testing.T, kubeconfig string) *repeater {
	return repeat(t, func(number int) error {
		_, err := localkube.Run(t.Context(), "", filepath.Join(harness.ToolsDir(), "kubectl"), "--kubeconfig="+kubeconfig,
			"--request-timeout=30s", "create", "configmap", writeName(number))
		return err
	})
}
