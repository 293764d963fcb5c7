package nodes

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
	"keelson/compat/localkube"
	"keelson/compat/upstream/netns"
)

const nativeValues = `tls: {client: {secretName: keelson-server-tls}, peer: {secretName: keelson-peer-tls}}
encryption: {secretName: keelson-encryption}
backup: {existingClaim: backups, archiveInterval: 1s}
`

const sharedStorage = `{apiVersion: storage.k8s.io/v1, kind: StorageClass,
  metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}},
  provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: backups},
  spec: {accessModes: [ReadWriteMany], capacity: {storage: 10Gi}, hostPath: {path: ` + localkube.SharedDir + `}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: backups},
  spec: {accessModes: [ReadWriteMany], resources: {requests: {storage: 10Gi}}, storageClassName: ""}}
`

const localVolume = `---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: %[1]s-%[2]d},
  spec: {accessModes: [ReadWriteOnce], capacity: {storage: 10Gi}, storageClassName: local, local: {path: /mnt/%[2]d},
    nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%[1]s]}]}]}}}}
`

func TestChartOnNative(t *testing.T) {
	inSandbox(t, func(s *sandbox) {
		r := newRelease(s, 3, nativeValues)
		r.step("install", r.install)
		writer := r.writeThroughService()
		r.withoutRefusals(writer, "rolling upgrade", func() { r.follow(r.guide("Upgrades")...) })
		if tags := r.run("kubectl get pods --template='{{range .items}}{{(index .spec.containers 0).image}} {{end}}'"); strings.Count(tags, nextTag) != 3 {
			t.Errorf("the pods run %s", tags)
		}
		r.step("lost volume", r.replaceVolume)
		r.withoutRefusals(writer, "drain", r.drain)
		r.withoutRefusals(writer, "key rotation", r.rotateKey)
		r.step("restore", func() { r.restore(writer) })
	})
}

func (r *release) install() {
	storage := sharedStorage
	for _, m := range r.machines {
		for i := range 3 { // a volume is not used again after its claim was deleted
			harness.Must(r, os.Mkdir(filepath.Join(m.Root, "mnt", fmt.Sprint(i)), 0o755))
			storage += fmt.Sprintf(localVolume, m.Name, i)
		}
	}
	r.run("chown 65532 "+localkube.SharedDir, r.machines[0].Command()...)
	harness.MustValue(localkube.Run(r.ctx, storage, "kubectl", "create", "--filename=-"))(r)
	harness.Must(r, harness.WriteEncryptionConfig("encryption.yaml", "resources: [secrets]", "old"))
	r.follow(r.guide("Encryption at rest")[0])
	commands := r.guide("Installing")
	r.follow(commands[:2]...)
	r.run("echo 'native: {initialClusterState: existing}' >>values.yaml")
	r.follow(commands[2:]...)
}

func (r *release) replaceVolume() {
	r.run("kubectl exec keelson-0 -- etcdctl version")
	r.follow(r.guide("Using etcdctl")...)
	volume := r.run("kubectl get pvc data-keelson-1 --template={{.spec.volumeName}}") // node-N-DIRECTORY
	r.run(fmt.Sprintf("rm -r machines/%s/mnt/%s/*; kubectl delete pod keelson-1", volume[:len(volume)-2], volume[len(volume)-1:]))
	r.await("kubectl logs keelson-1 | grep 'has already been bootstrapped'")
	r.follow(r.guide("Replacing a lost volume")...)
	r.run("kubectl rollout status statefulset/keelson")
	if members := r.follow("etcdctl member list"); strings.Count(members, ", started, ") != 3 || strings.Contains(members, "true") {
		r.Errorf("expected three voting members:\n%s", members)
	}
}

func (r *release) drain() {
	const drain = "kubectl drain --delete-emptydir-data --pod-selector=app.kubernetes.io/instance=keelson "
	r.run(drain + "node-1")
	if _, err := r.try(drain + "node-2 --timeout=10s"); err == nil || !strings.Contains(err.Error(), "disruption budget") {
		r.Errorf("the disruption budget did not stop the second drain: %v", err)
	}
	r.run("kubectl uncordon node-1 node-2; kubectl rollout status statefulset/keelson")
}

func (r *release) rotateKey() {
	status := r.guide("Encryption at rest")[1]
	for _, keys := range [][]string{{"new", "old"}, {"new"}} {
		harness.Must(r, harness.WriteEncryptionConfig("encryption.yaml", "resources: [secrets]", keys...))
		r.run("kubectl create secret generic keelson-encryption --from-file=encryption.yaml --dry-run=client -o yaml | kubectl replace -f -")
		harness.Eventually(r, func() error {
			output := r.follow(status)
			return harness.Expect(strings.Count(output, "secretbox/new") >= 3 && !strings.Contains(output, "secretbox/old"), "%s", output)
		})
	}
	r.follow(strings.Replace(status, "encryption status", "encryption verify", 1))
}

// restore returns to a time between two writes, with only the new key.
func (r *release) restore(writer *repeater) {
	before, _ := writer.results(r.T)
	time.Sleep(3 * time.Second) // more than the precision of a time in the archive
	point := time.Now().UTC().Format(time.RFC3339)
	time.Sleep(3 * time.Second)
	all, _ := writer.results(r.T)
	writer.stop()
	r.expectWrites(all)

	r.run("helm uninstall keelson; kubectl delete pvc data-keelson-{0,1,2}")
	for _, command := range r.guide("Restoring a backup") {
		r.follow(regexp.MustCompile(`toTime=\S+`).ReplaceAllString(command, "toTime="+point))
	}
	r.run("kubectl rollout status statefulset/keelson")
	r.expectWrites(before)
	if last := writeName(all[len(all)-1]); strings.Contains(r.keysOfEachPod()[0], last) {
		r.Errorf("%s was written after the restore point, and was restored", last)
	}
}

func TestChartOnPostgres(t *testing.T) {
	inSandbox(t, func(s *sandbox) {
		r := newRelease(s, 2, "tls: {client: {secretName: keelson-server-tls}}\n")
		database := harness.StartPostgres(t)
		listener := harness.MustValue(net.Listen("tcp", fmt.Sprintf("%s:%d", netns.Address, database.Port)))(t)
		localkube.NewRelay(listener, fmt.Sprintf("127.0.0.1:%d", database.Port))
		url := strings.Replace(harness.MustValue(database.CreateDatabase())(t), "127.0.0.1", netns.Address, 1)
		harness.Must(t, os.WriteFile("url.txt", []byte(url), 0o600))
		commands := r.guide("PostgreSQL")
		r.follow(commands[0], commands[1], "kubectl rollout status deployment/keelson")
		writer := r.writeThroughService()
		for range 2 {
			r.withoutRefusals(writer, "rolling restart", func() {
				r.run("kubectl rollout restart deployment/keelson; kubectl rollout status deployment/keelson")
			})
		}
		acknowledged, _ := writer.results(t)
		r.expectWrites(acknowledged)
	})
}
