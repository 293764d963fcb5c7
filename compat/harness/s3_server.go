package harness

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"
)

// s3Server is an implementation of S3.
type s3Server struct {
	name  string // of its folders in compat/tools and compat/bin
	ports int    // consecutive ones, of which the first serves S3
	// command may write configuration to dir.
	command func(installed, dir string, firstPort int) ([]string, error)
}

var (
	moto      = s3Server{"moto", 1, motoCommand}
	seaweedFS = s3Server{"seaweedfs", 8, seaweedCommand}
)

func motoCommand(installed, _ string, port int) ([]string, error) {
	return []string{filepath.Join(installed, "bin", "python"), "-m", "moto.server",
		"--host", "127.0.0.1", "--port", strconv.Itoa(port)}, nil
}

func seaweedCommand(installed, dir string, firstPort int) ([]string, error) {
	config := filepath.Join(dir, "identities.json")
	identities := fmt.Sprintf(`{"identities": [{"name": "keelson", "actions": ["Admin", "Read", "Write", "List"],
		"credentials": [{"accessKey": %q, "secretKey": %q}]}]}`, S3AccessKey, S3SecretKey)
	command := []string{filepath.Join(installed, "bin", "weed"), "-logtostderr", "server", "-dir=" + dir,
		"-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.volumeSizeLimitMB=1024",
		"-volume.max=100", "-volume.minFreeSpace=0", "-filer", "-s3", "-s3.config=" + config, "-s3.port.iceberg=0"}
	for i, service := range []string{"s3", "master", "volume", "filer"} {
		port := firstPort + 2*i
		command = append(command, fmt.Sprintf("-%s.port=%d", service, port),
			fmt.Sprintf("-%s.port.grpc=%d", service, port+1))
	}
	return command, os.WriteFile(config, []byte(identities), 0o600)
}

func startS3(t testing.TB, server s3Server) *S3 {
	t.Helper()
	install := filepath.Join(Root(), "compat", "tools", server.name, "install")
	if output, err := exec.Command(install).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", install, err, output)
	}
	port, err := FreePorts(server.ports)
	Must(t, err)
	running := server.run(t, port)
	s := &S3{Bucket: "backups", t: t, direct: fmt.Sprintf("127.0.0.1:%d", port),
		client: &http.Client{Timeout: 2 * time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}}
	if err := s.awaitBucket(running); err != nil {
		t.Fatalf("%s: %v", server.name, err)
	}
	if s.proxy, err = newOutageProxy(s.direct); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.proxy.close)
	s.Endpoint = "http://" + s.proxy.listener.Addr().String()
	return s
}

var successfulRequest = regexp.MustCompile(`(?m)^.*" 2\d\d -\n`)

// run starts the server's process, which is killed when the test ends.
func (server s3Server) run(t testing.TB, port int) *Daemon {
	t.Helper()
	dir := t.TempDir()
	command, err := server.command(filepath.Join(Root(), "compat", "bin", server.name), dir, port)
	Must(t, err)
	logFile := filepath.Join(dir, "server.log")
	// An empty environment keeps the user's AWS and SeaweedFS settings out.
	daemon, err := StartDaemon(append([]string{"env", "--ignore-environment", "--chdir=" + dir, "HOME=" + dir,
		"TMPDIR=" + dir, "AWS_EC2_METADATA_DISABLED=true"}, command...), logFile)
	Must(t, err)
	t.Cleanup(func() {
		daemon.Kill()
		for p := port; p < port+server.ports; p++ {
			// SeaweedFS creates these whatever TMPDIR is.
			sockets, _ := filepath.Glob(fmt.Sprintf("/tmp/seaweedfs-*-%d.sock", p))
			for _, socket := range sockets {
				_ = os.Remove(socket)
			}
		}
		if log, err := os.ReadFile(logFile); err == nil && t.Failed() {
			log = successfulRequest.ReplaceAll(log, nil) // they would push the test's own message out of sight
			t.Logf("end of the log of %s:\n%s", server.name, log[max(0, len(log)-2000):])
		}
	})
	return daemon
}

// roundTrip writes an object, reads it back and deletes it.
func (s *S3) roundTrip() error {
	const probe = "probe"
	if _, err := s.call(http.MethodPut, probe, nil, []byte(probe)); err != nil {
		return err
	}
	if content, err := s.call(http.MethodGet, probe, nil, nil); err != nil || string(content) != probe {
		return errors.Join(fmt.Errorf("wrote %q and read %q", probe, content), err)
	}
	_, err := s.call(http.MethodDelete, probe, nil, nil)
	return err
}

// awaitBucket creates the bucket and waits until it keeps an object.
func (s *S3) awaitBucket(server *Daemon) error {
	return Poll(Timeout, func() error {
		_, created := s.call(http.MethodPut, "", nil, nil)
		// SeaweedFS serves the first write at once, but can hold up the second for 20 s while it adds volumes.
		if err := errors.Join(s.roundTrip(), s.roundTrip()); err != nil {
			return errors.Join(Permanent(server.Err()), created, err)
		}
		return nil
	})
}
