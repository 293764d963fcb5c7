package packaging

import (
	"debug/elf"
	"maps"
	"slices"
	"testing"
)

// HasSegment reports whether a program has a segment of this kind with none of the flags in `without`.
func HasSegment(program *elf.File, kind elf.ProgType, without elf.ProgFlag) bool {
	return slices.ContainsFunc(program.Progs, func(p *elf.Prog) bool { return p.Type == kind && p.Flags&without == 0 })
}

// ExpectHardened checks for the hardening that static and dynamic servers share, and that each of `features` is true.
func ExpectHardened(t testing.TB, server *elf.File, features map[string]bool) {
	t.Helper()
	all := map[string]bool{
		"position independence":          server.Type == elf.ET_DYN,
		"read-only relocations":          HasSegment(server, elf.PT_GNU_RELRO, 0),
		"a stack that is not executable": HasSegment(server, elf.PT_GNU_STACK, elf.PF_X),
	}
	maps.Copy(all, features)
	for feature, present := range all {
		if !present {
			t.Errorf("the server lacks %s", feature)
		}
	}
}
