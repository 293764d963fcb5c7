// Package encryption looks for what must not be found: protected values, and keys, in all that a server writes.
package encryption

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Key is one of a configuration's static providers.
type Key struct{ Provider, Name, Secret string }

// NewKey makes a key whose secret its name decides.
func NewKey(provider, name string) Key {
	return Key{provider, name, (name + strings.Repeat("-key material", 3))[:32]}
}

// Configuration is the text of an EncryptionConfiguration for secrets. The first key writes; a Key without a provider
// is identity.
func Configuration(keys ...Key) string {
	text := "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n" +
		"- resources: [secrets]\n  providers:\n"
	for _, key := range keys {
		if key.Provider == "" {
			text += "  - identity: {}\n"
			continue
		}
		text += fmt.Sprintf("  - %s: {keys: [{name: %s, secret: %s}]}\n", key.Provider, key.Name,
			base64.StdEncoding.EncodeToString([]byte(key.Secret)))
	}
	return text
}

// Open names the files that a process has open and that hold `canary`, also those that have no name any more.
func Open(pid int, canary string) ([]string, error) {
	folder := fmt.Sprintf("/proc/%d/fd", pid)
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	var found []string
	for _, entry := range entries {
		path := filepath.Join(folder, entry.Name())
		name, _ := os.Readlink(path)
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() || !strings.HasPrefix(name, "/") {
			continue // a socket, or closed meanwhile
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		if bytes.Contains(content, []byte(canary)) {
			found = append(found, name)
		}
	}
	return found, nil
}

// InCore says whether a core file of the process would hold `secret`: it has all private memory but for what is marked
// as not to be dumped.
func InCore(pid int, secret string) (bool, error) {
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps", pid))
	if err != nil {
		return false, err
	}
	memory, err := os.Open(fmt.Sprintf("/proc/%d/mem", pid))
	if err != nil {
		return false, err
	}
	defer func() { _ = memory.Close() }()
	var from, to, resident int64
	var rights string
	for line := range strings.Lines(string(maps)) {
		var first, end int64
		var access string
		if count, _ := fmt.Sscanf(line, "%x-%x %s", &first, &end, &access); count == 3 {
			from, to, rights = first, end, access
			continue
		}
		if count, _ := fmt.Sscanf(line, "Rss: %d kB", &resident); count == 1 {
			continue
		}
		flags, last := strings.CutPrefix(line, "VmFlags:")
		if !last || resident == 0 || !strings.HasPrefix(rights, "rw-p") || slices.Contains(strings.Fields(flags), "dd") {
			continue
		}
		if holds(io.NewSectionReader(memory, from, to-from), []byte(secret)) {
			return true, nil
		}
	}
	return false, nil
}

// holds reads until the end, or to what cannot be read.
func holds(from io.Reader, what []byte) bool {
	kept := make([]byte, 0, 1<<20+len(what))
	for {
		count, err := io.ReadFull(from, kept[len(kept):cap(kept)])
		kept = kept[:len(kept)+count]
		if bytes.Contains(kept, what) {
			return true
		}
		if err != nil {
			return false
		}
		kept = kept[:copy(kept, kept[len(kept)-len(what):])]
	}
}

// Find names the files below `folder` that hold `canary`.
func Find(folder, canary string) ([]string, error) {
	var found []string
	err := filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		if bytes.Contains(content, []byte(canary)) {
			found = append(found, path)
		}
		return err
	})
	// A running server has renamed or removed a file, whose content may now be under a name that was already read.
	if _, exists := os.Stat(folder); exists == nil && os.IsNotExist(err) {
		return Find(folder, canary)
	}
	return found, err
}
