package soak

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"keelson/compat/harness"
)

var (
	duration    = flag.Duration("duration", 3*time.Minute, "of all rounds together")
	roundLength = flag.Duration("round", 3*time.Minute, "the time after which a round starts no further action")
	fromCommit  = flag.Bool("seed-from-commit", false, "without KEELSON_SEED, take the seed from the commit instead of a fresh one")
	only        = flag.String("actions", "", "a regular expression for the names of the actions to take")
)

func TestMain(m *testing.M) { harness.MainWithMounts(m) }

// TestSoak gives its rounds consecutive seeds, so that each can be repeated alone.
func TestSoak(t *testing.T) {
	if *fromCommit && os.Getenv("KEELSON_SEED") == "" {
		// A copy of the source has no commit, and gets a fresh seed.
		if commit, err := exec.Command("git", "-C", harness.Root(), "rev-parse", "HEAD").Output(); err == nil {
			t.Setenv("KEELSON_SEED", fmt.Sprint(harness.MustValue(strconv.ParseUint(string(commit[:8]), 16, 64))(t)))
		}
	}
	seed, pattern := harness.Seed(t), harness.MustValue(regexp.Compile(*only))(t)
	for left := *duration; left > 0; left, seed = left-*roundLength, seed+1 {
		length := min(left, *roundLength)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			repeat := fmt.Sprintf("KEELSON_SEED=%d ./dev soak --duration %s", seed, length)
			if server := os.Getenv("KEELSON_BIN"); server != "" && filepath.Dir(server) != harness.BuildFolder() {
				repeat = fmt.Sprintf("KEELSON_BIN=%s %s", server, repeat)
			}
			if *only != "" {
				repeat += fmt.Sprintf(" --actions '%s'", *only)
			}
			t.Log("to repeat this round:", repeat)
			runRound(t, seed, length, pattern)
		})
	}
}
