package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"keelson/compat/harness"
)

// The lines with which keelson-lab reports a change of its rule file.
const (
	rulesLoaded   = "injecting faults on purpose"
	rulesRejected = "rejected the fault rules"
)

// rulesFile is the file that the store reads. It has no rules until startFaults, so that the start of the cluster neither
// fails under them nor uses up their counts.
func (t *trial) rulesFile() string { return filepath.Join(t.dataDir, "faults.yaml") }

// startFaults returns when the user's rules apply, if there are any.
func (t *trial) startFaults() error {
	if t.store.FaultRules == "" {
		return nil
	}
	next := t.rulesFile() + ".new"
	if err := os.WriteFile(next, []byte(t.store.rules), 0o600); err != nil {
		return err
	}
	if err := os.Rename(next, t.rulesFile()); err != nil {
		return err
	}
	return harness.Poll(harness.Timeout, func() error {
		log := t.server.Log()
		if _, rest, rejected := strings.Cut(log, rulesRejected); rejected {
			line, _, _ := strings.Cut(rest, "\n")
			_, reason, _ := strings.Cut(line, `"error":`)
			return harness.Permanent(fmt.Errorf("%s: %s", t.store.FaultRules, strings.TrimSuffix(reason, "}")))
		}
		return harness.Expect(strings.Count(log, rulesLoaded) > 1, "the store does not log %q", rulesLoaded)
	})
}
