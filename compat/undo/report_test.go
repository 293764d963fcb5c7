package undo

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// TestManyWarningsOfAKind has 22 deleted Services whose node ports others have taken, and one that can come back.
func TestManyWarningsOfAKind(t *testing.T) {
	t.Parallel()
	store, backups := startStore(t, harness.Native)
	c, _ := startCluster(t, store)
	c.Flags = []string{backups, "--controllers-stopped", "--dry-run"}
	const service = `{metadata: {name: %s}, spec: {type: NodePort, ports: [{port: 80, nodePort: %d}]}}`
	services := in("default", "services")
	var names []string
	for i := range 23 {
		name := fmt.Sprint("web", i)
		c.create(services, service, name, 30000+i)
		names = append(names, "service/"+name)
	}
	for i := range names {
		c.remove(fmt.Sprint(services, "/web", i))
	}
	for i := 1; i < len(names); i++ {
		c.create(services, service, fmt.Sprint("other", i), 30000+i)
	}

	text := c.undo(names...)
	if !strings.Contains(text.stderr, "2 more of the kind address_taken") || strings.Count(text.stderr, "warning: service/") != 20 {
		t.Errorf("it prints\n%s", text.stderr)
	}
	if strings.Count(text.stderr, "files of changes") >= len(names) {
		t.Errorf("it repeats its progress for each object:\n%s", text.stderr)
	}
	var plan struct {
		Steps    []struct{ Action, Resource, Namespace, Name string }
		Findings []struct {
			Hazard  string
			LeftOut bool `json:"left_out"`
		}
	}
	printed := c.undo(append(names, "--output=json")...).stdout
	harness.Must(t, json.Unmarshal([]byte(printed), &plan))
	if !strings.Contains(fmt.Sprint(plan.Steps), "{create services default web0}") || strings.Count(fmt.Sprint(plan.Findings), "{address_taken true}") != 22 {
		t.Errorf("it prints\n%s", printed)
	}
}
