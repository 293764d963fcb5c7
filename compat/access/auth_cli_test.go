package access

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc/metadata"

	"keelson/compat/harness"
)

const asRoot = "--user=root:" + password

func command(t *testing.T, arguments ...string) *exec.Cmd {
	binary, err := harness.KeelsonBinary()
	harness.Must(t, err)
	return exec.Command(binary, arguments...)
}

func expectNoPassword(t *testing.T, output string) {
	t.Helper()
	if strings.Contains(output, password) || strings.Contains(output, "$2a$") {
		t.Errorf("the output contains a password or its hash: %s", output)
	}
}

func run(t *testing.T, program *exec.Cmd) (string, error) {
	t.Helper()
	out, err := program.CombinedOutput()
	expectNoPassword(t, string(out))
	return string(out), err
}

const encryptionConfig = `{"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration", "resources": [{
"resources": ["secrets"], "providers": [{"aesgcm": {"keys": [{"name": "k", "secret": "MDEyMzQ1Njc4OWFiY2RlZg=="}]}}]}]}`

func TestCommandsTakeCredentialsAsEtcdctlDoes(t *testing.T) {
	t.Parallel()
	config := harness.TempFile(t, "encryption.yaml", encryptionConfig)
	server := harness.PrepareForTest(t, harness.Options{Kind: harness.Native})
	c := restart(t, server, "--encryption-config="+config)
	c.addRoot()
	c.addTenant(c.anonymous, "ann")
	sent, _ := metadata.FromOutgoingContext(c.enable())
	token := sent.Get("token")[0]
	etcdctl, err := harness.Tool("etcdctl")
	harness.Must(t, err)

	for name, test := range map[string]struct{ flags, env, stdin, failure string }{
		"user with password": {flags: asRoot},
		"separate password":  {flags: "--user root --password " + password},
		"variable":           {env: "ETCDCTL_USER=root:" + password},
		"flag and variable":  {flags: "--user=root", env: "ETCDCTL_PASSWORD=" + password},
		"stdin":              {flags: "--user=root", stdin: password + "\n"},
		"token wins":         {flags: "--user=ann", env: "ETCDCTL_AUTH_JWT_TOKEN=" + token},
		"anonymous":          {failure: "user name is empty"},
		"wrong password":     {flags: asRoot + "x", failure: "authentication failed"},
		"two passwords":      {flags: asRoot + " --password=" + password, failure: "authentication failed"},
		"not root":           {flags: "--user=ann:" + password, failure: "permission denied"},
		"invalid token":      {flags: "--auth-jwt-token=" + password, failure: "invalid auth token"},
	} {
		t.Run(name, func(t *testing.T) {
			from, endpoint := "--from=etcd:"+server.ClientURL, "--endpoint="+server.ClientURL
			programs := []*exec.Cmd{
				command(t, "migrate", from, "--to=snapshot:"+filepath.Join(t.TempDir(), "copy"), "--encryption-config="+config),
				command(t, "encryption", "inspect", from, "--keys="+config),
				command(t, "encryption", "status", endpoint),
			}
			if test.stdin == "" { // etcdctl's prompt runs stty
				programs = append(programs, exec.Command(etcdctl, "user", "list", "--endpoints="+server.ClientURL,
					"--dial-timeout=1m", "--command-timeout=1m"))
			}
			if test.flags == asRoot {
				programs = append(programs, command(t, "encryption", "verify", endpoint), command(t, "encryption", "rotate", endpoint))
			}
			for _, program := range programs {
				program.Args = append(program.Args, strings.Fields(test.flags)...)
				program.Env = append(os.Environ(), strings.Fields(test.env)...)
				program.Stdin = strings.NewReader(test.stdin)
				out, err := run(t, program)
				if (err == nil) != (test.failure == "") || !strings.Contains(out, test.failure) || strings.Contains(out, token) {
					t.Errorf("%v: %v: %s", program.Args, err, out)
				}
				if err != nil && program.Path != etcdctl {
					requireText(t, out, "--user")
				}
			}
		})
	}
}
