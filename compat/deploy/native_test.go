package deploy

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const (
	secretKey, secretValue = "/registry/secrets/default/a", "a value that is encrypted at rest"
	headless               = fullName + "-headless"
)

var nativeValues = []string{"tls.certManager.enabled=true", "tls.certManager.issuerRef.name=ca",
	"encryption.secretName=encryption", "backup.existingClaim=backups", "backup.archiveInterval=1s", "console.enabled=true"}

// nativeRelease is a Raft cluster with TLS, encryption and backups.
type nativeRelease struct {
	*kubelet
	members []*pod
}

// testNative follows the procedures of docs/operating/helm.md.
func testNative(r *release) {
	n := &nativeRelease{kubelet: newKubelet(r)}
	n.createSecret("encryption", encryptionSecret(r.t, "key1"))
	n.helm("install", nativeValues...)
	ca := newIssuer(r.t)
	for _, certificate := range n.list("Certificate") {
		spec := convert[certificateSpec](r.t, certificate["spec"])
		n.createSecret(spec.SecretName, ca.issue(spec))
	}
	n.bootstrap()
	n.checkPorts()
	n.rotateKey()
	template := encode(r.t, field(n.get("StatefulSet", fullName), "spec", "template"))
	n.helm("upgrade", "native.initialClusterState=existing")
	n.replaceLostMember()
	n.resize()
	if !bytes.Equal(template, encode(r.t, field(n.get("StatefulSet", fullName), "spec", "template"))) {
		r.t.Error("a membership change would restart the other members")
	}
	n.rollingUpgrade()
	n.restore()
}

func encryptionSecret(t *testing.T, keys ...string) map[string][]byte {
	t.Helper()
	file := filepath.Join(t.TempDir(), "encryption.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(file, "resources: [secrets]", keys...))
	return map[string][]byte{"encryption.yaml": read(t, file)}
}

func memberName(ordinal int) string { return fmt.Sprintf("%s-%d", fullName, ordinal) }

func (n *nativeRelease) host(ordinal int) string {
	return fmt.Sprintf("%s.%s.%s.svc.cluster.local", memberName(ordinal), headless, n.namespace)
}

func (n *nativeRelease) startMember(ordinal int) *pod {
	n.t.Helper()
	return n.start(n.get("StatefulSet", fullName), memberName(ordinal))
}

// client verifies the certificate for the member's real name.
func (n *nativeRelease) client(ordinal int) *clientv3.Client {
	n.t.Helper()
	return connect(n.t, n.url(n.members[ordinal], "https", headless, "client"),
		clientTLS(n.t, n.secret(fullName+"-client-tls"), n.host(ordinal)))
}

// command runs `keelson ARGS` against a member.
func (n *nativeRelease) command(ctx context.Context, ordinal int, args ...string) (string, error) {
	dir := n.t.TempDir()
	for name, content := range n.secret(fullName + "-client-tls") {
		harness.Must(n.t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	command := exec.CommandContext(ctx, n.node.keelson, append(args, "--cacert=ca.crt", "--cert=tls.crt", "--key=tls.key",
		"--endpoint="+n.url(n.members[ordinal], "https", headless, "client"))...)
	command.Dir = dir
	output, err := command.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, output)
	}
	return string(output), err
}

func (n *nativeRelease) expectEverywhere(key, value string) {
	n.t.Helper()
	for i, member := range n.members {
		member.awaitReady()
		expectValue(n.t, n.client(i), key, value)
	}
}

func (n *nativeRelease) bootstrap() {
	if policy := field(n.get("StatefulSet", fullName), "spec", "podManagementPolicy"); policy != "Parallel" {
		n.t.Fatalf("with podManagementPolicy %v the second member would never start", policy)
	}
	first := n.startMember(0)
	first.await(first.StartupProbe, first.LivenessProbe)
	if first.probe(first.ReadinessProbe) == nil {
		n.t.Fatal("a member is ready without a quorum")
	}
	n.members = []*pod{first, n.startMember(1), n.startMember(2)}
	first.awaitReady()
	put(n.t, n.client(0), secretKey, secretValue)
	n.expectEverywhere(secretKey, secretValue)
}

func (n *nativeRelease) checkPorts() {
	t, member := n.t, n.members[0]
	serviceHost := fullName + "." + n.namespace + ".svc"
	client := clientTLS(t, n.secret(fullName+"-client-tls"), serviceHost)
	_, err := httpGet(n.url(member, "https", fullName, "client")+"/version", client)
	harness.Must(t, err)
	client.Certificates = nil
	if _, err := httpGet(n.url(member, "https", fullName, "client")+"/version", client); err == nil {
		t.Error("a client without a certificate is served")
	}
	for usage, allowed := range map[string]bool{"peer": true, "client": false} {
		config := clientTLS(t, n.secret(fullName+"-"+usage+"-tls"), n.host(0))
		if _, err := httpGet(n.url(member, "https", headless, "peer")+"/version", config); (err == nil) != allowed {
			t.Errorf("the %s certificate on the peer port: %v", usage, err)
		}
	}
	metrics, err := httpGet(n.url(member, "http", headless, "metrics")+"/metrics", nil)
	harness.Must(t, err)
	if !strings.Contains(metrics, "\nkeelson_backup_age_seconds ") {
		t.Error("the metrics port has no backup metrics")
	}
	console := member.localize("https://127.0.0.1:2382/")
	if _, err := httpGet(console, client); err == nil {
		t.Error("the console serves a client without a certificate")
	}
	page, err := httpGet(console, clientTLS(t, n.secret(fullName+"-client-tls"), ""))
	if err != nil || !strings.Contains(page, "<html") {
		t.Errorf("the console: %v: %.200s", err, page)
	}
}

func (n *nativeRelease) rotateKey() {
	n.updateSecret("encryption", encryptionSecret(n.t, "key2", "key1"))
	for i := range n.members {
		harness.Retry(n.t, func(ctx context.Context) error {
			status, err := n.command(ctx, i, "encryption", "status")
			if err == nil && (!strings.Contains(status, "secretbox/key2/") || strings.Contains(status, "secretbox/key1/")) {
				err = fmt.Errorf("the status is %s", status)
			}
			return err
		})
	}
}

func (n *nativeRelease) removeMember(ordinal int) {
	client := n.client(0)
	harness.Retry(n.t, func(ctx context.Context) error {
		list, err := client.MemberList(ctx)
		if err != nil {
			return err
		}
		for _, member := range list.Members {
			if member.Name == memberName(ordinal) {
				_, err = client.MemberRemove(ctx, member.ID)
			}
		}
		return err
	})
}

// addLearner returns the function that promotes it.
func (n *nativeRelease) addLearner(ordinal int) func() {
	client, url := n.client(0), n.members[0].localize("https://"+n.host(ordinal)+":2380")
	// Each step looks at the member list first, because an attempt that timed out may have taken effect.
	step := func(what string, change func(ctx context.Context, id uint64, learner bool) error) {
		harness.Retry(n.t, func(ctx context.Context) error {
			list, err := client.MemberList(ctx)
			if err != nil {
				return err
			}
			for _, member := range list.Members {
				if slices.Contains(member.PeerURLs, url) {
					return change(ctx, member.ID, member.IsLearner)
				}
			}
			return change(ctx, 0, true)
		})
	}
	step("member add", func(ctx context.Context, id uint64, _ bool) (err error) {
		if id == 0 {
			_, err = client.MemberAddAsLearner(ctx, []string{url})
		}
		return err
	})
	return func() {
		step("member promote", func(ctx context.Context, id uint64, learner bool) (err error) {
			if learner {
				_, err = client.MemberPromote(ctx, id)
			}
			return err
		})
	}
}

func (n *nativeRelease) replaceLostMember() {
	n.members[1].Kill()
	harness.Must(n.t, os.RemoveAll(n.claim("data-"+memberName(1))))
	wiped := n.startMember(1)
	if ending := wiped.wait(); ending != "exit status 1" || !strings.Contains(wiped.log(), "has already been bootstrapped") {
		n.t.Fatalf("a member without its data: %s", ending)
	}
	n.removeMember(1)
	if ending := n.startMember(1).wait(); ending != "exit status 1" {
		n.t.Fatalf("a pod that is not a member yet: %s", ending)
	}
	promote := n.addLearner(1)
	n.members[1] = n.startMember(1)
	promote()
	n.expectEverywhere(secretKey, secretValue)
}

func (n *nativeRelease) resize() {
	n.expectRefusedUpgrade("does not change the Raft membership", "replicas=4")
	n.expectRefusedUpgrade("one member at a time", "replicas=5", "native.confirmReplicas=5")
	n.expectRefusedUpgrade("must join the cluster", "replicas=4", "native.confirmReplicas=4", "native.initialClusterState=new")
	promote := n.addLearner(3)
	n.helm("upgrade", "replicas=4", "native.confirmReplicas=4")
	n.members = append(n.members, n.startMember(3))
	promote()
	n.expectEverywhere(secretKey, secretValue)

	n.expectRefusedUpgrade("does not change the Raft membership", "replicas=3")
	n.removeMember(3)
	n.helm("upgrade", "replicas=3", "native.confirmReplicas=3")
	n.members[3].Kill()
	n.members = n.members[:3]
}

func (n *nativeRelease) rollingUpgrade() {
	n.expectRefusedUpgrade("peer TLS and clusterDomain cannot change", "tls.certManager.enabled=false")
	n.expectRefusedUpgrade("fullnameOverride, peer TLS and clusterDomain cannot change", "fullnameOverride=renamed")
	n.expectRefusedUpgrade("another backend", "backend=postgres", "postgres.urlSecret=a")
	n.helm("upgrade", "extraArgs={--metrics=extensive}")
	for i, member := range slices.Backward(n.members) {
		harness.Must(n.t, member.Stop(timeout))
		put(n.t, n.client((i+1)%3), "stopped", member.name)
		n.members[i] = n.startMember(i)
		n.expectEverywhere("stopped", member.name)
	}
}

// awaitArchived waits until a backup covers a revision.
func (k *kubelet) awaitArchived(pods []*pod, revision int64) {
	k.t.Helper()
	harness.Eventually(k.t, func() error {
		for _, p := range pods {
			metrics, _ := httpGet(k.url(p, "http", headless, "metrics")+"/metrics", nil)
			_, rest, _ := strings.Cut(metrics, "\nkeelson_backup_archived_revision ")
			var archived float64
			if _, err := fmt.Sscan(rest, &archived); err == nil && int64(archived) >= revision {
				return nil
			}
		}
		return fmt.Errorf("revision %d is not archived", revision)
	})
}

func (n *nativeRelease) restore() {
	t := n.t
	harness.Retry(t, func(ctx context.Context) error {
		_, err := n.command(ctx, 0, "backup", "now")
		return err
	})
	point := put(t, n.client(0), "state", "good")
	last := put(t, n.client(0), "state", "bad")
	n.awaitArchived(n.members, last)
	n.expectRefusedUpgrade("would stop the running servers", "restore.enabled=true", fmt.Sprint("restore.toRevision=", point))
	n.restoreTo(point)
	n.expectEverywhere("state", "good")
	revision := put(t, n.client(0), "state", "after the restore")
	if revision <= last {
		t.Errorf("the revision went back from %d to %d", last, revision)
	}
	n.members[0].Kill()
	n.members[0] = n.startMember(0)
	n.expectEverywhere("state", "after the restore")
	for i, member := range n.members {
		if got := get(t, n.client(i), "state").Header.Revision; got != revision {
			t.Errorf("%s has revision %d, expected %d", member.name, got, revision)
		}
	}

	n.restoreTo(last, "restore.extraArgs={--bump-revision=2000000000}")
	n.expectEverywhere("state", "bad")
	if undone := get(t, n.client(0), "state").Header.Revision; undone <= revision {
		t.Errorf("undoing the restore took the revision back from %d to %d", revision, undone)
	}
	for _, member := range n.members {
		member.Kill()
	}
	expectNoPlaintext(t, n.claim("data-"+memberName(0)), n.claim("backups"))
}

// restoreTo replaces the release and its volumes, and starts the restored members.
func (n *nativeRelease) restoreTo(revision int64, values ...string) {
	t := n.t
	restore := append([]string{"restore.enabled=true", fmt.Sprint("restore.toRevision=", revision)}, values...)
	n.helm("uninstall")
	for _, member := range n.members {
		member.Kill()
		harness.Must(t, os.RemoveAll(n.claim("data-"+member.name)))
	}

	n.helm("install", slices.Concat(nativeValues, restore)...)
	if len(n.list("StatefulSet")) != 0 {
		t.Fatal("members would start during the restore")
	}
	n.expectRefusedUpgrade("the restore has not succeeded yet", "restore.enabled=false")
	n.runJobs(3)
	if job := n.list("Job")[0]; n.start(job, nameOf(job)).wait() != "exit status 1" {
		t.Fatal("a second restore into the same volume did not fail")
	}
	n.helm("upgrade", "restore.enabled=false")
	if state := field(n.get("ConfigMap", fullName), "data", "initial-cluster-state"); state != "existing" {
		t.Errorf("after a restore the initial cluster state is %v", state)
	}
	for i := range n.members {
		if claim := n.get("PersistentVolumeClaim", "data-"+memberName(i)); field(claim, "metadata", "deletionTimestamp") != nil {
			t.Fatalf("the upgrade deleted %s", nameOf(claim))
		}
		n.members[i] = n.startMember(i)
	}
	n.expectEverywhere(secretKey, secretValue)
}

func expectNoPlaintext(t *testing.T, dirs ...string) {
	t.Helper()
	for _, dir := range dirs {
		files := 0
		harness.Must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() {
				files++
				if bytes.Contains(read(t, path), []byte(secretValue)) {
					t.Errorf("%s has plaintext", path)
				}
			}
			return err
		}))
		if files == 0 {
			t.Errorf("%s has no files", dir)
		}
	}
}
