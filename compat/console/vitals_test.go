package console

import (
	"testing"

	"keelson/compat/harness"
)

// A figure that no metric counts towards would silently be 0.
func TestFiguresComeFromTheServer(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Native, harness.SQLite} {
		server, v := start(t, harness.Options{Kind: kind})
		client := harness.Connect(t, server)
		client.Watch(t.Context(), "a")
		harness.Eventually(t, func() error {
			put(t, client, "a", "value")
			harness.MustValue(client.Get(t.Context(), "a"))(t)
			status := get[map[string]any](v, "status")
			figures := map[string]any{}
			for _, name := range []string{"uptime_seconds", "leader_changes", "watches", "memory_bytes"} {
				figures[name] = status[name]
			}
			latency := get[map[string]any](v, "latency")
			for _, name := range []string{"writes", "reads", "fsync", "apply"} {
				figures[name] = latency[name].(map[string]any)["total"].(map[string]any)["count"]
			}
			for name, figure := range figures {
				if err := harness.Expect(figure.(float64) > 0, "%s on %s is %v", name, kind, figure); err != nil {
					return err
				}
			}
			return harness.Expect(status["uptime_seconds"].(float64) < 3600, "up for %v s", status["uptime_seconds"])
		})
	}
}
