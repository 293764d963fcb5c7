// Package undo tests `keelson history`, `keelson undo` and `keelson restore` into a running store. Its accidents run
// here under kube-controller-manager alone, and in the package nodes on real kubelets.
package undo

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// Cluster is a Kubernetes cluster on a store that is backed up.
type Cluster struct {
	*testing.T
	Store *harness.Server
	// Flags let `keelson undo` read the backup and the objects.
	Flags []string
	// Request sends YAML, or a JSON merge patch, and returns the JSON of a successful response.
	Request func(method, path, body string) ([]byte, error)
	// Shell runs a script with kubectl until it succeeds. It is nil without kubelets.
	Shell func(script string)
	// VolumeDir is where the nodes share a directory.
	VolumeDir string
}

type object struct {
	Metadata struct {
		Name, UID, ResourceVersion, DeletionTimestamp string
		OwnerReferences                               []struct{ UID string }
	}
	Spec struct {
		VolumeName, HolderIdentity string
		Containers                 []struct{ Env []struct{ Value string } }
	}
	Status struct{ Phase string }
}

// in is the path of a resource in a namespace, or of a cluster-scoped one for "".
func in(namespace, resource string) string {
	path := "/api/v1"
	switch resource {
	case "deployments", "replicasets", "statefulsets", "controllerrevisions":
		path = "/apis/apps/v1"
	case "customresourcedefinitions":
		path = "/apis/apiextensions.k8s.io/v1"
	}
	if plural, group, isCustom := strings.Cut(resource, "."); isCustom {
		path, resource = "/apis/"+group+"/v1", plural
	}
	if namespace != "" {
		path += "/namespaces/" + namespace
	}
	return path + "/" + resource
}

// send repeats a request until it succeeds: a definition or a default ServiceAccount takes a moment.
func (c *Cluster) send(method, path, format string, arguments ...any) (out object) {
	c.Helper()
	harness.Eventually(c, func() error {
		response, err := c.Request(method, path, fmt.Sprintf(format, arguments...))
		if err == nil && method != http.MethodDelete {
			err = json.Unmarshal(response, &out)
		}
		return err
	})
	return out
}

func (c *Cluster) create(path, format string, arguments ...any) object {
	c.Helper()
	return c.send(http.MethodPost, path, format, arguments...)
}

func (c *Cluster) get(path string) object {
	c.Helper()
	return c.send(http.MethodGet, path, "")
}

func (c *Cluster) exists(path string) bool {
	_, err := c.Request(http.MethodGet, path, "")
	return err == nil || !strings.Contains(err.Error(), "404")
}

func (c *Cluster) remove(path string) {
	c.Helper()
	c.send(http.MethodDelete, path, "")
	harness.Await(c, "the end of "+path, func() bool { return !c.exists(path) })
}

func (c *Cluster) list(path string) []object {
	c.Helper()
	var out struct{ Items []object }
	harness.Eventually(c, func() error {
		response, err := c.Request(http.MethodGet, path, "")
		if err != nil {
			return err
		}
		return json.Unmarshal(response, &out)
	})
	return out.Items
}

// uids has the UID of each object, by its resource and name.
func (c *Cluster) uids(namespace string, resources ...string) map[string]string {
	c.Helper()
	out := map[string]string{}
	for _, resource := range resources {
		for _, each := range c.list(in(namespace, resource)) {
			out[resource+"/"+each.Metadata.Name] = each.Metadata.UID
		}
	}
	return out
}

func (c *Cluster) expectUIDs(wanted map[string]string, namespace string, resources ...string) {
	c.Helper()
	if found := c.uids(namespace, resources...); !maps.Equal(found, wanted) {
		c.Fatalf("%s has\n%v, expected\n%v", namespace, found, wanted)
	}
}

// awaitPods waits until there are so many pods, of this version, and none of them or of the ReplicaSets is an orphan.
func (c *Cluster) awaitPods(namespace string, count int, version string) {
	c.Helper()
	harness.Eventually(c, func() error {
		owners := slices.Collect(maps.Values(c.uids(namespace, "deployments", "replicasets", "statefulsets")))
		pods := c.list(in(namespace, "pods"))
		for _, each := range slices.Concat(pods, c.list(in(namespace, "replicasets"))) {
			references := each.Metadata.OwnerReferences
			if len(references) > 0 && !slices.Contains(owners, references[0].UID) {
				return fmt.Errorf("%s is an orphan", each.Metadata.Name)
			}
		}
		for _, pod := range pods {
			runs := c.Shell == nil || pod.Status.Phase == "Running"
			if !runs || pod.Metadata.DeletionTimestamp != "" || pod.Spec.Containers[0].Env[0].Value != version {
				return fmt.Errorf("the pod %+v is not a running one of %s", pod, version)
			}
		}
		return harness.Expect(len(pods) == count, "%d pods, expected %d", len(pods), count)
	})
}

func (c *Cluster) awaitBound(namespace, claim, volume string) {
	c.Helper()
	harness.Eventually(c, func() error {
		found, phase := c.get(in(namespace, "persistentvolumeclaims")+"/"+claim), c.get(in("", "persistentvolumes")+"/"+volume).Status.Phase
		return harness.Expect(found.Spec.VolumeName == volume && found.Status.Phase == "Bound" && phase == "Bound",
			"%s is %s, and the claim is %+v", volume, phase, found)
	})
}

// revision is one at which all earlier requests have had their effect.
func (c *Cluster) revision() int64 {
	c.Helper()
	return harness.MustValue(harness.Connect(c, c.Store).Get(c.Context(), "any"))(c).Header.Revision
}
