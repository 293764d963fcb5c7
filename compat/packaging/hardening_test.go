package packaging

import (
	"debug/elf"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// checkHardening looks in the package's server for the effect of each hardening flag of cmake/toolchain.cmake.
func checkHardening(t *testing.T, deb string) {
	folder := t.TempDir()
	harness.Execute(t, "dpkg-deb", "--extract", deb, folder)
	server, err := elf.Open(filepath.Join(folder, "usr/bin/keelson"))
	harness.Must(t, err)
	defer server.Close()
	symbols, err := server.ImportedSymbols()
	harness.Must(t, err)
	flags, err := server.DynValue(elf.DT_FLAGS)
	harness.Must(t, err)

	imports := func(text string) bool {
		return slices.ContainsFunc(symbols, func(s elf.ImportedSymbol) bool { return strings.Contains(s.Name, text) })
	}
	ExpectHardened(t, server, map[string]bool{
		"immediate binding":                     len(flags) == 1 && elf.DynFlag(flags[0])&elf.DF_BIND_NOW != 0,
		"the stack protector":                   imports("__stack_chk_fail"),
		"_FORTIFY_SOURCE":                       imports("__memcpy_chk"),
		"bounds checks in the standard library": imports("__glibcxx_assert_fail"),
	})
}
