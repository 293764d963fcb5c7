package backup

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// TestEncryptionIsEnabledMemberByMember has a member without the flag beside one with it. The former used to take the backups
// over, and to write Secrets in plaintext after encrypted ones.
func TestEncryptionIsEnabledMemberByMember(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	config := filepath.Join(t.TempDir(), "encryption.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(config, secrets, "key"))
	members := harness.StartCluster(t, d.options(harness.Native), 3)
	awaitArchived(t, members[0], put(t, connect(t, members[0]), "early", ""))
	enable := func(member *harness.Server) {
		member.Flags = append(slices.Clone(member.Flags), "--encryption-config="+config)
		harness.Must(t, member.Restart())
	}
	enable(members[0])
	d.backUp(members[0])

	awaitArchived(t, members[0], put(t, connect(t, members[0]), "/registry/secrets/a/b", canary))
	expectText(t, d.fail("backup", "now", "--endpoints="+members[1].ClientURL), "would write them in plaintext")
	for _, member := range members[1:] {
		put(t, connect(t, member), "/registry/secrets/a/c", canary)
		enable(member)
	}
	d.backUp(members[1])
	for path, content := range d.files("") {
		if strings.Contains(content, canary) {
			t.Errorf("%s has a Secret in plaintext", path)
		}
	}
}
