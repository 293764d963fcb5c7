// Package kwok has what a cluster needs for nodes that KWOK simulates.
package kwok

import (
	"context"
	"fmt"
	"path/filepath"

	"keelson/compat/harness/builder"
)

// The files of KWOK's stages, below StagesDir. With them, nodes and pods are ready at once.
const (
	PodReady    = "pod/fast/pod-ready.yaml"
	PodComplete = "pod/fast/pod-complete.yaml"
)

// Stages lists all stages in use.
var Stages = []string{"node/fast/node-initialize.yaml", "node/heartbeat-with-lease/node-heartbeat-with-lease.yaml",
	"pod/fast/pod-delete.yaml", PodReady, PodComplete}

// StagesDir is in KWOK's source, which it downloads if necessary.
func StagesDir(ctx context.Context) (string, error) {
	module, err := builder.ModuleDir(ctx, "kube_conformance", "sigs.k8s.io/kwok")
	return filepath.Join(module, "kustomize", "stage"), err
}

// NodeManifest is the YAML of a node with the label `simulated`.
func NodeManifest(name string) string {
	return fmt.Sprintf(`apiVersion: v1
kind: Node
metadata:
  name: %[1]s
  labels: {simulated: "true", kubernetes.io/hostname: %[1]s, kubernetes.io/os: linux, kubernetes.io/arch: amd64}
status:
  capacity: &resources {cpu: "32", memory: 256Gi, ephemeral-storage: 1Ti, pods: "110"}
  allocatable: *resources
`, name)
}
