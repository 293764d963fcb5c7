// Package harness starts real servers for the black-box tests: etcd or Keelson by path, on loopback,
// in folders of their own. Whatever ends the test (return, panic, timeout, a kill) ends them too.
package harness

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"
)

// Root is the checkout: KEELSON_ROOT, which compat/tools/go-env sets, or the one that this file was built from.
func Root() string {
	if root := os.Getenv("KEELSON_ROOT"); root != "" {
		return root
	}
	_, file, _, ok := runtime.Caller(0)
	if !ok {
		panic("harness: no caller information")
	}
	return filepath.Dir(filepath.Dir(filepath.Dir(file)))
}

// Tool gives the path of a tool that compat/tools/build makes (etcd, etcdctl, etcdutl,
// kube-apiserver). KEELSON_TOOLS names another folder. A missing tool is an error, never a skip.
func Tool(name string) (string, error) {
	return executable(filepath.Join(ToolsDir(), name), "run compat/tools/build "+name)
}

// ToolsDir is the directory of the tools.
func ToolsDir() string {
	return cmp.Or(os.Getenv("KEELSON_TOOLS"), filepath.Join(Root(), "compat", "bin"))
}

// KeelsonBinary gives the server under test: KEELSON_BIN, or the release build.
func KeelsonBinary() (string, error) {
	path := os.Getenv("KEELSON_BIN")
	if path == "" {
		path = filepath.Join(Root(), "build", "release", "keelson")
	}
	return executable(path, "run ./dev build, or set KEELSON_BIN")
}

// LabBinary gives the server that injects faults: KEELSON_LAB_BIN, or the one in the build folder.
func LabBinary() (string, error) {
	path := cmp.Or(os.Getenv("KEELSON_LAB_BIN"), filepath.Join(BuildFolder(), "keelson-lab"))
	return executable(path, "run ./dev lab, or set KEELSON_LAB_BIN")
}

// BuildFolder is KEELSON_BUILD, or the release build's.
func BuildFolder() string {
	if build := os.Getenv("KEELSON_BUILD"); build != "" {
		return build
	}
	return filepath.Join(Root(), "build", "release")
}

// TestBinary gives a program that is built for the tests, by its path in the build folder.
func TestBinary(path string) (string, error) {
	return executable(filepath.Join(BuildFolder(), path), "run ./dev build, or set KEELSON_BUILD")
}

func executable(path, advice string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", fmt.Errorf("%w (%s)", err, advice)
	}
	if info.IsDir() || info.Mode()&0o111 == 0 {
		return "", fmt.Errorf("%s is not executable (%s)", path, advice)
	}
	return path, nil
}

// CreateOutputDir returns the absolute path of an empty directory for a command's results. It is `path`, or by default
// a new one in build/COMMAND whose name begins with `stem`.
func CreateOutputDir(path, command, stem string) (string, error) {
	if path == "" {
		name := fmt.Sprintf("%s-%s-%d", stem, time.Now().Format("20060102-150405"), os.Getpid())
		path = filepath.Join(Root(), "build", command, name)
	}
	if entries, _ := os.ReadDir(path); len(entries) > 0 {
		return "", fmt.Errorf("%s is not empty; remove it or choose another --output", path)
	}
	if err := os.MkdirAll(path, 0o755); err != nil {
		return "", err
	}
	return filepath.Abs(path)
}

// Proving tells whether this is the full form of a suite (`./dev prove`).
func Proving() bool { return os.Getenv("KEELSON_PROVE") != "" }
