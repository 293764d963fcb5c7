package kubernetes

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"keelson/compat/localkube"
	"keelson/compat/upstream/netns"
)

const simulatedNodeCount = 3

// KWOK manages only the nodes with the label `simulated`, because one spec creates a node of its own.
const nodeManifest = `apiVersion: v1
kind: Node
metadata:
  name: %[1]s
  labels: {simulated: "true", kubernetes.io/hostname: %[1]s, kubernetes.io/os: linux, kubernetes.io/arch: amd64}
status:
  capacity: &resources {cpu: "32", memory: 256Gi, ephemeral-storage: 1Ti, pods: "110"}
  allocatable: *resources
`

// stages lists the KWOK stages in use. A condition is a jq expression that a pod must also satisfy.
var stages = []struct{ file, condition string }{
	{file: "node/fast/node-initialize.yaml"},
	{file: "node/heartbeat-with-lease/node-heartbeat-with-lease.yaml"},
	{file: "pod/fast/pod-delete.yaml"},
	// Some specs hold up a rollout with an image that cannot be pulled.
	{"pod/fast/pod-ready.yaml", `.spec.containers | all(.image | test(":(non-?existent|404)$") | not)`},
	// KWOK would complete every pod of a job, including those that are meant to keep running.
	{"pod/fast/pod-complete.yaml",
		`.spec.containers | all(if .command then .command[-1] == "exit 0" else .image | test("busybox") end)`},
}

func startSimulatedNodes(ctx context.Context, c *localkube.ControlPlane, j job) error {
	command := []string{"kwok", "--kubeconfig=" + localkube.AdministratorKubeconfig(), "--manage-nodes-with-label-selector=simulated=true",
		"--node-lease-duration-seconds=40", "--node-ip=" + netns.Address, "--cidr=10.244.0.1/16"}
	for _, stage := range stages {
		original, err := os.ReadFile(filepath.Join(j.KWOKModule, "kustomize", "stage", stage.file))
		if err != nil {
			return err
		}
		narrowed, err := narrowStage(string(original), stage.condition)
		if err != nil {
			return fmt.Errorf("cannot adapt KWOK's %s: %w", stage.file, err)
		}
		file := localkube.Path(filepath.Base(stage.file))
		if err := os.WriteFile(file, []byte(narrowed), 0o600); err != nil {
			return err
		}
		command = append(command, "--config="+file)
	}
	var node string
	for i := range simulatedNodeCount {
		node = fmt.Sprintf("node-%d", i+1)
		if _, err := c.Request(ctx, http.MethodPost, "/api/v1/nodes", fmt.Sprintf(nodeManifest, node)); err != nil {
			return err
		}
	}
	if _, err := c.Start("kwok", command...); err != nil {
		return err
	}
	return c.AwaitPath(ctx, "kwok", "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/"+node)
}

// narrowStage adds a condition, unless it is empty, to the selector in a stage's YAML.
func narrowStage(stage, condition string) (string, error) {
	const selector = "\n    matchExpressions:\n"
	if condition == "" {
		return stage, nil
	}
	if count := strings.Count(stage, selector); count != 1 {
		return "", fmt.Errorf("expected one matchExpressions list, found %d", count)
	}
	expression := fmt.Sprintf("    - {key: %q, operator: In, values: ['true']}\n", condition)
	return strings.Replace(stage, selector, selector+expression, 1), nil
}
