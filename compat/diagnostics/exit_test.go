package diagnostics

import (
	"strings"
	"sync"
	"testing"

	"keelson/compat/harness"
)

// After a failed handshake gRPC reconnects on its own threads. A subcommand that ended meanwhile freed OpenSSL under
// them and crashed, in about one run of 25 on a busy machine.
func TestASubcommandEndsDuringAHandshake(t *testing.T) {
	server := harness.Start(t, harness.Options{Kind: harness.Memory})
	wrongScheme := strings.Replace(endpoint(server), "http:", "https:", 1)
	var callers sync.WaitGroup
	for range 30 {
		callers.Go(func() {
			for range 4 {
				if r := keelson(t, "doctor", wrongScheme); r.code != 1 || !strings.Contains(r.stdout, "Use http://") {
					t.Errorf("exit code %d:\n%s%s", r.code, r.stdout, r.stderr)
				}
			}
		})
	}
	callers.Wait()
}
