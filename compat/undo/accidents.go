package undo

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"

	"keelson/compat/harness"
)

// Round is one run of an accident. Those on one cluster need different names.
type Round struct {
	Name   string // of its namespace
	Killed bool   // the first undo dies midway
}

// The pods serve /data.
const podTemplate = `selector: {matchLabels: {app: %[1]s}}, template: {metadata: {labels: {app: %[1]s}}, spec: {terminationGracePeriodSeconds: 1,
  containers: [{name: main, image: busybox, command: [httpd, -f, -h, /data], env: [{name: VERSION, value: good}],
    volumeMounts: [{name: data, mountPath: /data}]}], volumes: [%[2]s]}}`

const claimSpec = `spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: %s}`

func (c *Cluster) createNamespace(name string) {
	c.create(in("", "namespaces"), `{metadata: {name: %s}}`, name)
	c.get(in(name, "serviceaccounts") + "/default")
	c.get(in(name, "configmaps") + "/kube-root-ca.crt")
}

func (c *Cluster) createDeployment(namespace, owners string) {
	c.create(in(namespace, "deployments"), `{metadata: {name: web, ownerReferences: [%s]}, spec: {replicas: 2, strategy: {type: Recreate}, %s}}`,
		owners, fmt.Sprintf(podTemplate, "web", "{name: data, emptyDir: {}}"))
}

// createVolume offers a volume to the claims of one namespace.
func (c *Cluster) createVolume(namespace, name, policy string) string {
	name = namespace + "-" + name
	c.create(in("", "persistentvolumes"), `{metadata: {name: %[1]s}, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce],
    storageClassName: %[2]s, persistentVolumeReclaimPolicy: %[3]s, hostPath: {path: %[4]s/%[1]s, type: DirectoryOrCreate}}}`,
		name, namespace, policy, c.VolumeDir)
	return name
}

// createDatabase creates a StatefulSet with one pod, and the Service db.
func (c *Cluster) createDatabase(namespace string) {
	c.create(in(namespace, "services"), `{metadata: {name: db}, spec: {selector: {app: db}, ports: [{port: 80}]}}`)
	c.create(in(namespace, "statefulsets"), `{metadata: {name: db}, spec: {replicas: 1, %s, volumeClaimTemplates: [{metadata: {name: data}, %s}]}}`,
		fmt.Sprintf(podTemplate, "db", ""), fmt.Sprintf(claimSpec, namespace))
}

func (c *Cluster) storeData(namespace, text string) {
	if c.Shell != nil {
		c.Shell(fmt.Sprintf("kubectl -n %s exec db-0 -- sh -c 'echo %s > /data/file'", namespace, text))
	}
}

// expectData asks the Service by its name, from another pod.
func (c *Cluster) expectData(namespace, text string) {
	if c.Shell != nil {
		c.Shell(fmt.Sprintf("kubectl -n %s exec deployment/web -- timeout 5 wget -q -O - http://db/file | grep -x %s", namespace, text))
	}
}

// kept lists the resources whose objects an undo must bring back with their UIDs.
func (r Round) kept(more ...string) []string {
	more = append(more, "deployments", "statefulsets", "persistentvolumeclaims", "services", "secrets", "configmaps", "serviceaccounts")
	if r.Killed { // the controllers have made these anew
		return more
	}
	return append(more, "replicasets", "controllerrevisions")
}

// DeletedNamespace has a StatefulSet on a retained volume, a free volume that a new claim would take, and a pod without
// a controller.
func DeletedNamespace(c *Cluster, round Round) {
	name := round.Name
	c.createNamespace(name)
	volume := c.createVolume(name, "data", "Retain")
	c.createDatabase(name)
	c.createDeployment(name, "")
	c.create(in(name, "secrets"), `{metadata: {name: db}, stringData: {password: secret}}`)
	bare := c.create(in(name, "pods"), `{metadata: {name: bare}, spec: {terminationGracePeriodSeconds: 1,
    containers: [{name: main, image: busybox, command: [sleep, inf], env: [{name: VERSION, value: good}]}]}}`)
	c.awaitBound(name, "data-db-0", volume)
	c.awaitPods(name, 4, "good")
	c.storeData(name, name)
	free := c.createVolume(name, "free", "Retain")
	before := c.uids(name, round.kept()...)

	c.remove(in("", "namespaces") + "/" + name)
	c.undoIn(round, "/registry/statefulsets/"+name+"/db", "namespace/"+name)

	c.awaitPods(name, 4, "good")
	c.awaitBound(name, "data-db-0", volume)
	c.expectUIDs(before, name, round.kept()...)
	c.expectData(name, name)
	phase, uid := c.get(in("", "persistentvolumes")+"/"+free).Status.Phase, c.get(in(name, "pods")+"/bare").Metadata.UID
	harness.Must(c, harness.Expect(phase == "Available" && uid == bare.Metadata.UID, "the free volume is %s, and the pod is %s", phase, uid))
}

// DeletedDefinition takes its objects with it, and the garbage collector then what those have adopted.
func DeletedDefinition(c *Cluster, round Round) {
	name, group := round.Name, round.Name+".example.com"
	definition := "databases." + group
	c.createNamespace(name)
	c.create(in("", "customresourcedefinitions"), `{metadata: {name: %s}, spec: {group: %s, scope: Namespaced, names: {plural: databases, kind: Database},
    versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}`, definition, group)
	for i := range 5 {
		c.create(in(name, "secrets"), `{metadata: {name: db%d}}`, i)
		database := c.create(in(name, definition), `{apiVersion: %s/v1, kind: Database, metadata: {name: db%d}}`, group, i)
		owner := fmt.Sprintf(`{"apiVersion": "%s/v1", "kind": "Database", "name": "db%d", "uid": %q}`, group, i, database.Metadata.UID)
		c.send(http.MethodPatch, in(name, "secrets")+fmt.Sprint("/db", i), `{"metadata": {"ownerReferences": [%s]}}`, owner)
		if i == 0 {
			c.createDeployment(name, owner)
		}
	}
	c.awaitPods(name, 2, "good")
	before := c.uids(name, round.kept(definition)...)

	// The garbage collector looks for new definitions only every 30 s, and must know this one.
	canary := c.create(in(name, definition), `{apiVersion: %s/v1, kind: Database, metadata: {name: canary}}`, group)
	c.send(http.MethodDelete, in(name, definition)+"/"+canary.Metadata.Name+"?propagationPolicy=Foreground", "")
	harness.Await(c, "the garbage collector", func() bool { return !c.exists(in(name, definition) + "/canary") })
	c.remove(in("", "customresourcedefinitions") + "/" + definition)
	harness.Await(c, "the end of the dependents", func() bool { return len(c.uids(name, "secrets", "deployments", "pods")) == 0 })
	c.undoIn(round, "/registry/"+group+"/databases/"+name+"/db0", "crd/"+definition)

	c.awaitPods(name, 2, "good")
	c.expectUIDs(before, name, round.kept(definition)...)
}

// BadRollout changes a Deployment and its configuration, and adds objects of which one has a finalizer.
func BadRollout(c *Cluster, round Round) {
	name := round.Name
	c.createNamespace(name)
	c.create(in(name, "configmaps"), `{metadata: {name: settings}, data: {mode: good}}`)
	c.createDeployment(name, "")
	c.awaitPods(name, 2, "good")
	before, revision := c.uids(name, "deployments", "configmaps", "secrets"), c.revision()

	c.send(http.MethodPatch, in(name, "configmaps")+"/settings", `{"data": {"mode": "bad"}}`)
	c.send(http.MethodPatch, in(name, "deployments")+"/web", `{"spec": {"template": {"spec": {"containers": [
    {"name": "main", "image": "busybox", "command": ["sleep", "inf"], "env": [{"name": "VERSION", "value": "bad"}]}]}}}}`)
	c.create(in(name, "secrets"), `{metadata: {name: added}}`)
	volume := c.createVolume(name, "uploads", "Delete")
	c.create(in(name, "persistentvolumeclaims"), `{metadata: {name: uploads}, `+claimSpec+`}`, name)
	c.awaitBound(name, "uploads", volume)
	c.awaitPods(name, 2, "bad")
	c.undoIn(round, "/registry/configmaps/"+name+"/settings", "namespace/"+name, fmt.Sprint("--to-revision=", revision)).
		expect(c, 0, "persistentvolumeclaim/uploads in "+name+" is left out: it has the finalizer")

	c.awaitPods(name, 2, "good")
	c.expectUIDs(before, name, "deployments", "configmaps", "secrets")
	c.awaitBound(name, "uploads", volume)
	var settings struct{ Data struct{ Mode string } }
	harness.Must(c, json.Unmarshal(harness.MustValue(c.Request(http.MethodGet, in(name, "configmaps")+"/settings", ""))(c), &settings))
	harness.Must(c, harness.Expect(settings.Data.Mode == "good", "the mode is %q", settings.Data.Mode))
}

// RecreatedNamespace is deleted, and a deployment tool creates it again on a volume that a release would erase.
func RecreatedNamespace(c *Cluster, round Round) {
	name := round.Name
	deploy := func(volume, policy string) string {
		c.createNamespace(name)
		volume = c.createVolume(name, volume, policy)
		c.createDatabase(name)
		c.createDeployment(name, "")
		c.awaitBound(name, "data-db-0", volume)
		c.awaitPods(name, 3, "good")
		return volume
	}
	deploy("first", "Retain")
	secret := c.create(in(name, "secrets"), `{metadata: {name: by-hand}}`)
	dependent := c.create(in(name, "configmaps"), `{metadata: {name: of-secret, ownerReferences: [{apiVersion: v1, kind: Secret, name: by-hand, uid: %s}]}}`,
		secret.Metadata.UID)
	c.remove(in("", "namespaces") + "/" + name)
	volume := deploy("second", "Delete")
	c.storeData(name, "new")
	wanted := c.uids(name, round.kept("pods")...)
	maps.Copy(wanted, map[string]string{"secrets/by-hand": secret.Metadata.UID, "configmaps/of-secret": dependent.Metadata.UID})

	c.undoIn(round, "/registry/secrets/"+name+"/by-hand", "namespace/"+name).
		expect(c, 0, "persistentvolumeclaim/data-db-0 in "+name+" is left out: it was created again with another UID")

	c.awaitPods(name, 3, "good")
	c.expectUIDs(wanted, name, round.kept("pods")...)
	c.awaitBound(name, "data-db-0", volume)
	c.expectData(name, "new")
}
