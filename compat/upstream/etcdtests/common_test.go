package etcdtests

import (
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"syscall"
	"testing"

	"keelson/compat/harness"
	"keelson/compat/stores"
	"keelson/compat/upstream/netns"
	"keelson/compat/upstream/suite"
)

// recorder is a suite.Reporter that keeps the results.
type recorder struct {
	*testing.T
	mutex   sync.Mutex
	results map[string]suite.Result
}

func newRecorder(t *testing.T) *recorder { return &recorder{T: t, results: map[string]suite.Result{}} }

func (*recorder) Plan(suite.Plan) {}

func (r *recorder) Result(result suite.Result) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.results[result.Name] = result
}

// stable selects tests that depend on no lease or token expiry, and use little of their 10-second deadlines.
var stable = map[harness.Kind][]string{
	harness.Native: {"TestAlarmlistOnMemberRestart", "TestAuthDisable",
		"TestAuthEnable", "TestAuthMemberAdd", "TestAuthRevisionConsistency",
		"TestAuthRevokeWithDelete", "TestAuthRoleGet", "TestAuthRoleList", "TestAuthRoleRevokeDuringOps",
		"TestAuthRoleUpdate", "TestAuthStatus", "TestAuthTestCacheReload", "TestAuthTestInvalidMgmt",
		"TestAuthUserDeleteDuringOps", "TestAuthUserGet", "TestAuthWriteKey",
		"TestEndpointHealth", "TestKVPut", "TestLeaseGrantRevoke", "TestMemberList", "TestRoleAdd_Error", "TestRoleDelete",
		"TestRoleGrantRevokePermission", "TestRootRole", "TestStatus", "TestTxnFail", "TestTxnSucc",
		"TestUserChangePassword", "TestUserDelete"},
	harness.SQLite:   {"TestAuthRevisionConsistency", "TestAuthWriteKey", "TestKVPut", "TestTxnSucc"},
	harness.Postgres: {"TestAuthRevisionConsistency", "TestAuthWriteKey", "TestKVPut", "TestUserDelete"},
	harness.Memory:   {"TestAuthWriteKey", "TestKVPut"},
}

func TestCommon(t *testing.T) {
	isolated := netns.Check(t.Context()) == nil
	if !isolated {
		lockFixedPorts(t)
	}
	for _, backend := range onKeelson {
		t.Run(string(backend), func(t *testing.T) {
			report := newRecorder(t)
			config := suite.Config{Store: stores.Spec{Kind: backend}, Pattern: regexp.MustCompile(exactly(stable[backend]...)),
				Quick: true, Parallel: 2, LogDir: t.TempDir(), WorkDir: t.TempDir()}
			harness.Must(t, common.run(t.Context(), config, report, isolated))
			for _, name := range stable[backend] {
				if result := report.results[name]; result.Outcome != suite.Passed {
					t.Errorf("%s: outcome %q: %s\n%s", name, result.Outcome, result.Reason, result.Output)
				}
			}
		})
	}
}

// lockFixedPorts waits for the same test in another checkout.
func lockFixedPorts(t *testing.T) {
	file, err := os.OpenFile(filepath.Join(os.TempDir(), "keelson-etcd-tests.lock"), os.O_CREATE|os.O_RDONLY, 0o644)
	if err == nil {
		t.Cleanup(func() { _ = file.Close() })
		err = syscall.Flock(int(file.Fd()), syscall.LOCK_EX)
	}
	harness.Must(t, err)
}
