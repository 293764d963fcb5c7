package builder

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"keelson/compat/harness"
)

// ModuleDir returns the read-only source directory of a Go module, at the version that
// compat/tools/MANIFEST/go.mod pins. It downloads the module if necessary.
func ModuleDir(ctx context.Context, manifest, module string) (string, error) {
	command := exec.CommandContext(ctx, "go", "mod", "download", "-json", module)
	command.Dir = filepath.Join(harness.Root(), "compat", "tools", manifest)
	command.Stderr = os.Stderr
	output, err := command.Output()
	var download struct{ Dir, Error string }
	if err := errors.Join(err, json.Unmarshal(output, &download)); err != nil {
		return "", fmt.Errorf("cannot download %s: %w %s", module, err, download.Error)
	}
	return download.Dir, nil
}
