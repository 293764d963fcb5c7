package main

import (
	"context"
	"encoding/json"
	"net/http"
	"os/exec"
	"strings"
	"time"

	"keelson/compat/harness"
	"keelson/compat/stores"
)

// versions are as the servers report them. One that cannot be determined is empty.
type versions struct{ store, database, apiServer string }

func (t *trial) versions(ctx context.Context) (v versions) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	var reported struct{ GitVersion string }
	if _, body, err := t.api.Do(http.MethodGet, "/version", "", nil); err == nil && json.Unmarshal(body, &reported) == nil {
		v.apiServer = reported.GitVersion
	}
	if t.database != nil {
		system := map[harness.Kind]string{harness.Postgres: "postgres", harness.MySQL: "mysql"}[t.store.DatabaseServer()]
		version, _ := t.database.Exec(system, "SELECT version()")
		v.database = strings.TrimSpace(version)
	}
	v.store = t.storeVersion(ctx)
	return v
}

func (t *trial) storeVersion(ctx context.Context) string {
	// A foreign program that ignored the flag would start a second server.
	if t.store.Kind != stores.External && t.store.Kind != harness.Program {
		output, _ := exec.CommandContext(ctx, t.server.Binary, "--version").Output()
		firstLine, _, _ := strings.Cut(string(output), "\n")
		return firstLine
	}
	client, err := stores.Connect(ctx, t.access)
	if err != nil {
		return ""
	}
	defer client.Close()
	status, err := client.Status(ctx, t.access.Endpoints[0])
	if err != nil {
		return ""
	}
	return "etcd API " + status.Version
}
