package backup

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// TestEncryptionIsEnabledMemberByMember has a member without the flag beside one with it. The former used to keep the backups
// or take them over, and to write Secrets in plaintext.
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
	if writer := awaitWriter(t, members); writer == members[0] {
		members[0], members[1] = members[1], members[0]
	}
	enable(members[0])
	harness.Eventually(t, func() error {
		return harness.Expect(awaitWriter(t, members) == members[0], "a member without keys writes the backups")
	})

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
