package kubernetes

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"keelson/compat/harness/kwok"
	"keelson/compat/localkube"
	"keelson/compat/upstream/netns"
)

const simulatedNodeCount = 3

// stageConditions are jq expressions that a pod must satisfy besides those of a stage.
var stageConditions = map[string]string{
	// Some specs hold up a rollout with an image that cannot be pulled.
	kwok.PodReady: `.spec.containers | all(.image | test(":(non-?existent|404)$") | not)`,
	// KWOK would complete every pod of a job, including those that are meant to keep running.
	kwok.PodComplete: `.spec.containers | all(if .command then .command[-1] == "exit 0" else .image | test("busybox") end)`,
}

func startSimulatedNodes(ctx context.Context, c *localkube.ControlPlane, j job) error {
	// KWOK manages only the nodes with the label, because one spec creates a node of its own.
	command := []string{"kwok", "--kubeconfig=" + localkube.AdministratorKubeconfig(), "--manage-nodes-with-label-selector=simulated=true",
		"--node-lease-duration-seconds=40", "--node-ip=" + netns.Address, "--cidr=10.244.0.1/16"}
	for _, stage := range kwok.Stages {
		original, err := os.ReadFile(filepath.Join(j.KWOKStages, stage))
		if err != nil {
			return err
		}
		narrowed, err := narrowStage(string(original), stageConditions[stage])
		if err != nil {
			return fmt.Errorf("cannot adapt KWOK's %s: %w", stage, err)
		}
		file := localkube.Path(filepath.Base(stage))
		if err := os.WriteFile(file, []byte(narrowed), 0o600); err != nil {
			return err
		}
		command = append(command, "--config="+file)
	}
	var node string
	for i := range simulatedNodeCount {
		node = fmt.Sprintf("node-%d", i+1)
		if _, err := c.Request(ctx, http.MethodPost, "/api/v1/nodes", kwok.NodeManifest(node)); err != nil {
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
