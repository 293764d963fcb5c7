// Package upgrade tests rolling upgrades from the previous release to the built server.
package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"

	"keelson/compat/harness"
)

const previousCommit = "1fddb29451ee31f213ffc33829d1c02a8e9b4179"

// PreviousBinary returns the server of the previous release: KEELSON_PREVIOUS_BIN, or else a build of its commit from this
// repository's history, which is kept below build/.
func PreviousBinary() (string, error) {
	if path := os.Getenv("KEELSON_PREVIOUS_BIN"); path != "" {
		return path, nil
	}
	folder := filepath.Join(harness.Root(), "build", "previous", previousCommit[:7])
	source, archive := filepath.Join(folder, "source"), filepath.Join(folder, "source.tar")
	build := filepath.Join(source, "build", "release") // as in a clone, whose compiler cache it then shares
	if err := os.MkdirAll(source, 0o755); err != nil {
		return "", err
	}
	// Extracted files carry the commit's time, so a second run compiles nothing.
	for _, command := range [][]string{
		{"git", "-C", harness.Root(), "archive", "--output=" + archive, previousCommit},
		{"tar", "--extract", "--file=" + archive, "--directory=" + source},
		{"cmake", "-S", source, "-B", build, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Release", "-DKEELSON_TESTS=OFF"},
		{"cmake", "--build", build, "--target", "keelson", "-j", strconv.Itoa(runtime.NumCPU())},
	} {
		if output, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("%q: %w (without the full git history, set KEELSON_PREVIOUS_BIN)\n%s", command, err, output)
		}
	}
	return filepath.Join(build, "keelson"), nil
}
