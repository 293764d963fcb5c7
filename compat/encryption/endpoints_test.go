package encryption

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// memberResult is an element of the JSON array that a command prints for several servers.
type memberResult struct {
	Endpoint, Name, Error string
	Result                map[string]any
}

func onSeveral(t *testing.T, wantCode, wantServers int, arguments ...string) []memberResult {
	t.Helper()
	code, out := keelson(t, append(arguments, "-w", "json")...)
	var results []memberResult
	err := json.NewDecoder(strings.NewReader(out[max(0, strings.Index(out, "[{")):])).Decode(&results)
	if code != wantCode || err != nil || len(results) != wantServers {
		t.Fatalf("%v: exit code %d, %v: %s", arguments, code, err, out)
	}
	return results
}

func expectOutput(t *testing.T, wantCode int, want string, arguments ...string) {
	t.Helper()
	if code, out := keelson(t, arguments...); code != wantCode || !strings.Contains(out, want) {
		t.Errorf("%v: exit code %d, want %d and %q: %s", arguments, code, wantCode, want, out)
	}
}

func TestCommandsReachEveryMember(t *testing.T) {
	config := harness.TempFile(t, "encryption.yaml", Configuration(NewKey("aesgcm", "key1")))
	members := harness.StartCluster(t, harness.Options{Kind: harness.Native, Flags: []string{"--encryption-config=" + config}}, 3)
	slices.SortFunc(members, func(a, b *harness.Server) int { return strings.Compare(a.Name, b.Name) })
	one := "--endpoints=" + members[1].ClientURL
	for _, command := range []string{"encryption status", "encryption verify", "encryption rotate", "inspect"} {
		for i, got := range onSeveral(t, 0, 3, append(strings.Fields(command), one, "--cluster")...) {
			if got.Name != members[i].Name || got.Endpoint != members[i].ClientURL || got.Result == nil {
				t.Errorf("%s at %s: %+v", command, members[i].Name, got)
			}
		}
	}

	members[0].Kill()
	list := members[0].ClientURL + "," + members[2].ClientURL
	got := onSeveral(t, 1, 3, "encryption", "status", "--endpoints="+list, "--cluster")
	if !strings.Contains(got[0].Error, "cannot connect") || got[1].Result["enabled"] != true {
		t.Errorf("with a member down: %+v", got)
	}
	expectOutput(t, 1, "== "+members[2].Name+" at "+members[2].ClientURL+" ==\nMember "+members[2].Name, "doctor", one, "--cluster")
	// Any member can take a backup; this one says that it has nowhere to put it.
	expectOutput(t, 1, "without --backup-url", "backup", "now", "--endpoints="+list)

	t.Setenv("ETCDCTL_ENDPOINTS", list)
	if got := onSeveral(t, 1, 2, "doctor"); got[0].Result == nil || got[1].Endpoint != members[2].ClientURL {
		t.Errorf("doctor: %+v", got)
	}
	expectOutput(t, 0, `{"`, "inspect", "-w", "json")
	// Should it go on, the empty destination stops it before it connects to the default server.
	expectOutput(t, 2, "ETCDCTL_ENDPOINTS is set", "restore", "--prefix=/", "--backup-url="+t.TempDir())
}

func TestVerifyFailsWhileOnlySomeMembersEncrypt(t *testing.T) {
	t.Parallel()
	config := harness.TempFile(t, "encryption.yaml", Configuration(NewKey("aesgcm", "key1")))
	members := harness.StartCluster(t, harness.Options{Kind: harness.Native}, 3)
	verify := []string{"encryption", "verify", "--cluster", "--endpoints=" + members[0].ClientURL}
	expectOutput(t, 0, "Encryption at rest is off", verify...)
	for i, member := range members {
		if i > 0 {
			expectOutput(t, 1, fmt.Sprintf("encryption at rest is off on %d of 3 servers", 3-i), verify...)
		}
		member.Flags = append(member.Flags, "--encryption-config="+config)
		harness.Must(t, member.Restart())
	}
	expectOutput(t, 0, "can be decrypted", verify...)
}

// Instances that advertise the same URL, as they do by default, must not be reported as each other.
func TestClusterChecksWhoResponds(t *testing.T) {
	t.Parallel()
	a := harness.Start(t, harness.Options{Kind: harness.Postgres, Name: "a"})
	harness.Start(t, harness.Options{Kind: harness.Postgres, Database: a.Database, Name: "b"})
	harness.Start(t, harness.Options{Kind: harness.Postgres, Database: a.Database, Name: "c",
		Flags: []string{"--advertise-client-urls=" + a.ClientURL}})
	command := []string{"encryption", "status", "--cluster", "--endpoints=" + a.ClientURL}
	harness.Await(t, "a lists c", func() bool { code, _ := keelson(t, command...); return code == 1 })
	got := onSeveral(t, 1, 3, command...)
	if got[1].Result == nil || got[2].Result != nil || !strings.Contains(got[2].Error, "--advertise-client-urls") {
		t.Errorf("%+v", got)
	}
}

// A learner does not answer MemberList, with which the commands look for a server that responds.
func TestEndpointsWithOnlyALearner(t *testing.T) {
	t.Parallel()
	voter := harness.Start(t, harness.Options{Kind: harness.Native, Name: "voter"})
	learner := harness.PrepareForTest(t, harness.Options{Kind: harness.Native, Name: "learner"})
	client := harness.Connect(t, voter)
	harness.MustValue(client.MemberAddAsLearner(t.Context(), []string{learner.PeerURL}))(t)
	learner.Flags = append(learner.Flags, "--initial-cluster-state=existing",
		"--initial-cluster="+harness.InitialCluster([]*harness.Server{voter, learner}))
	harness.Must(t, learner.Start())
	both := "--endpoints=" + learner.ClientURL + "," + voter.ClientURL
	onSeveral(t, 0, 2, "encryption", "status", "--cluster", both)
	voter.Kill()
	expectOutput(t, 0, `{"`, "inspect", "-w", "json", both)
	expectOutput(t, 1, "is a learner, and no voting member responded", "doctor", "--cluster", both)
}
