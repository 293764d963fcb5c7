package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"

	"keelson/compat/harness"
)

// backupName is the name of this part for -only, and of the server that writes backups.
const backupName = "backup"

// backups compares writes with and without continuous backup to a directory, on two Keelsons.
func backups(size sizes) (bool, error) {
	root, err := os.MkdirTemp(*folder, "keelson-bench-")
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(root)
	r := newRunner([]contender{
		{"plain", harness.Options{Kind: harness.Native}, nil},
		{backupName, harness.Options{Kind: harness.Native, Flags: []string{"--backup-url=" + root}}, nil},
	}, []phase{{"create", settledInAll(runCreate)}}, []goal{
		{"create", "create with continuous backup: CPU us", cpuOf, atMost(1.1)},
		{"create", "create with continuous backup: p99 ms", func(s sample) float64 { return s.p99 }, atMost(1.2)},
	})
	// The first full backup is not part of the measurement, and the member is the writer afterwards.
	r.prepare = func(targets []*target) error {
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		defer cancel()
		server := targets[1].server
		output, err := exec.CommandContext(ctx, server.Binary, "backup", "now", "--endpoint="+server.ClientURL).CombinedOutput()
		if err != nil {
			return fmt.Errorf("keelson backup now: %w: %s", err, output)
		}
		return nil
	}
	return r.compareVariants(backupName, "Continuous backup", size)
}
