package nodes

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"keelson/compat/harness"
	"keelson/compat/localkube"
	"keelson/compat/stores"
)

const (
	memberNames = "*.keelson-headless.default.svc.cluster.local"
	serviceName = "keelson.default.svc"
)

// release is the Helm release keelson, in a cluster at the restricted Pod Security level. Commands run in the
// workspace, which has values.yaml and a link to deploy.
type release struct {
	*sandbox
	machines  []*localkube.Machine
	clientTLS *tls.Config
	exports   string // of the guide's commands so far
}

// newRelease creates the Secrets that cert-manager would, and values.yaml. It does not install the chart.
func newRelease(s *sandbox, nodes int, values string) *release {
	r := &release{sandbox: s}
	store := harness.MustValue(s.StartStore(stores.Spec{Kind: harness.SQLite}))(s)
	controlPlane := harness.MustValue(s.StartControlPlane(s.ctx, "--etcd-servers="+store.Endpoints()[0]))(s)
	r.machines = harness.MustValue(controlPlane.StartNodes(s.ctx, nodes, s.registry))(s)
	s.run("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted")

	ca := harness.MustValue(harness.NewTLS(s.TempDir()))(s)
	r.clientTLS = harness.MustValue(ca.ClientConfig(true))(s)
	r.clientTLS.ServerName = serviceName
	for name, hosts := range map[string][]string{"server": {serviceName, memberNames, "127.0.0.1"}, "peer": {memberNames}, "client": nil} {
		pair := harness.MustValue(ca.Issue(pkix.Name{CommonName: name}, hosts...))(s)
		s.run(fmt.Sprintf("kubectl create secret generic keelson-%s-tls --from-file=ca.crt=%s,tls.crt=%s,tls.key=%s",
			name, ca.CAFile, pair.Cert, pair.Key))
	}
	harness.Must(s, os.Symlink(filepath.Join(harness.Root(), "deploy"), "deploy"))
	harness.Must(s, os.WriteFile("values.yaml", []byte(values+"resources: {requests: {cpu: 100m, memory: 200Mi}}\n"), 0o600))
	return r
}

// guide returns the commands of a section of the guide, with its placeholders filled in.
func (r *release) guide(heading string) (commands []string) {
	r.Helper()
	placeholders := strings.NewReplacer("NAMESPACE", "default", "VERSION", nextTag)
	for _, command := range harness.DocumentedCommands(r, "helm.md", heading) {
		commands = append(commands, placeholders.Replace(command))
	}
	return commands
}

// follow runs commands as if they were typed into one shell, and returns the output of the last.
func (r *release) follow(commands ...string) (output string) {
	r.Helper()
	for _, command := range commands {
		switch {
		case strings.HasPrefix(command, "export "):
			r.exports += command + "\n"
		case strings.HasSuffix(command, "&"): // the port forwarding
			forward := harness.MustValue(harness.StartDaemon(strings.Fields(strings.TrimSuffix(command, "&")), r.LogFile("port-forward")))(r)
			r.Cleanup(forward.Kill)
			r.await(r.exports + "etcdctl endpoint health")
		default:
			output = r.run(r.exports + command)
		}
	}
	return output
}

// writeThroughService puts keys, each on a new connection to the Service's cluster IP.
func (r *release) writeThroughService() *repeater {
	address := net.JoinHostPort(r.run("kubectl get service keelson --template={{.spec.clusterIP}}"), "2379")
	client := http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{TLSClientConfig: r.clientTLS, DisableKeepAlives: true}}
	return repeat(r.T, func(number int) error {
		key := base64.StdEncoding.EncodeToString([]byte("/registry/secrets/" + writeName(number)))
		response, err := client.Post("https://"+address+"/v3/kv/put", "application/json",
			strings.NewReader(fmt.Sprintf(`{"key": %q, "value": %[1]q}`, key)))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		return errors.Join(err, harness.Expect(response.StatusCode == http.StatusOK, "%s: %s", response.Status, body))
	})
}

// withoutRefusals fails if a connection is refused during the action.
func (r *release) withoutRefusals(writer *repeater, name string, action func()) {
	r.Helper()
	_, before := writer.results(r.T)
	r.step(name, action)
	_, failures := writer.results(r.T)
	for _, err := range failures[len(before):] {
		if errors.Is(err, syscall.ECONNREFUSED) {
			r.Errorf("%s: %v", name, err)
		} else {
			r.Logf("%s: a write was not acknowledged: %v", name, err)
		}
	}
}

// expectWrites checks the data of each pod.
func (r *release) expectWrites(numbers []int) {
	r.Helper()
	for _, keys := range r.keysOfEachPod() {
		expectWrites(r.T, numbers, keys)
	}
}

func (r *release) keysOfEachPod() (listings []string) {
	r.Helper()
	r.follow(r.guide("Using etcdctl")[:2]...) // the certificate
	addresses := r.run(`kubectl get pods --selector app.kubernetes.io/component=server ` +
		`--template='{{range .items}}{{if not .metadata.deletionTimestamp}}{{.status.podIP}} {{end}}{{end}}'`)
	for _, address := range strings.Fields(addresses) {
		listings = append(listings, r.follow("ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true ETCDCTL_ENDPOINTS=https://"+address+
			":2379 etcdctl get --prefix --keys-only /registry/"))
	}
	if len(listings) == 0 {
		r.Fatal("no server is running")
	}
	return listings
}
