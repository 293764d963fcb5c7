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

// rulesLink is the file that the store reads. It has no rules until startFaults, so that the start of the cluster neither
// fails under them nor uses up their counts.
func (t *trial) rulesLink() string { return filepath.Join(t.dataDir, "faults.yaml") }

// startFaults returns when the user's rules apply, if there are any. Later edits of the user's file apply too.
func (t *trial) startFaults() error {
	if t.store.FaultRules == "" {
		return nil
	}
	link := t.rulesLink() + ".new"
	if err := os.Symlink(t.store.FaultRules, link); err != nil {
		return err
	}
	if err := os.Rename(link, t.rulesLink()); err != nil {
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
