package diagnostics

import (
	"path/filepath"
	"testing"

	"keelson/compat/harness"
)

// Without --cluster, `encryption rotate` reported success while the other members kept the seeds that a leaked key opens.
func TestRotateLeavesNoMemberOut(t *testing.T) {
	t.Parallel()
	keys := filepath.Join(t.TempDir(), "keys.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(keys, "resources: [secrets]", "key"))
	options := harness.Options{Kind: harness.Native, Flags: []string{"--encryption-config=" + keys}}
	members := harness.StartCluster(t, options, 2)
	refused := keelson(t, "encryption", "rotate", endpoint(members[0]))
	expectEqual(t, "the exit code", refused.code, 1)
	expectText(t, refused.stderr, "would keep their DEK seeds: "+members[1].Name+";")

	// The instances of an SQL store share their seeds.
	options.Kind = harness.Postgres
	instance := harness.Start(t, options)
	options.Database, options.Name = instance.Database, "second"
	harness.Start(t, options)
	for _, flags := range [][]string{
		{endpoint(members[0]), "--cluster"},
		{endpoint(members[0]), "--cluster=false"},
		{"--endpoints=" + members[0].ClientURL + "," + members[1].ClientURL},
		{endpoint(instance)},
	} {
		harness.Eventually(t, func() error {
			r := keelson(t, append([]string{"encryption", "rotate"}, flags...)...)
			return harness.Expect(r.code == 0, "%v: %+v", flags, r)
		})
	}
}
