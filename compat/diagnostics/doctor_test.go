package diagnostics

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/types/known/emptypb"

	"keelson/compat/harness"
)

type finding struct{ Check, Severity, Summary, Advice string }

type doctorReport struct {
	Member, Backend, Version, Severity string
	Time                               int64 `json:"time_ms"`
	Findings                           []finding
	t                                  *testing.T
}

// doctor also checks the exit code, and that each problem comes with advice.
func doctor(t *testing.T, flags ...string) doctorReport {
	t.Helper()
	r, report := keelson(t, append([]string{"doctor", "-o", "json"}, flags...)...), doctorReport{t: t}
	r.decode(t, &report)
	code := 0
	for _, f := range report.Findings {
		expectEqual(t, "advice for "+f.Summary, f.Advice != "", f.Severity != "ok")
		if f.Severity == "critical" || f.Severity == "warning" && !slices.Contains(flags, "--fail-on=critical") {
			code = 1
		}
	}
	expectEqual(t, "exit code of "+r.stdout, r.code, code)
	return report
}

func (r doctorReport) text(check, severity string) (text string) {
	for _, f := range r.Findings {
		if f.Check == check && f.Severity == severity {
			text += f.Summary + " " + f.Advice + "\n"
		}
	}
	return text
}

func (r doctorReport) expect(check, severity string, parts ...string) doctorReport {
	r.t.Helper()
	if r.text(check, severity) == "" {
		r.t.Errorf("no %s finding of %s in %+v", severity, check, r.Findings)
	}
	expectText(r.t, r.text(check, severity), parts...)
	return r
}

func awaitReport(t *testing.T, accept func(doctorReport) bool, flags ...string) (report doctorReport) {
	t.Helper()
	harness.Eventually(t, func() error {
		if report = doctor(t, flags...); !accept(report) {
			return fmt.Errorf("unexpected findings: %+v", report.Findings)
		}
		return nil
	})
	return report
}

func awaitFinding(t *testing.T, check, severity string, flags ...string) doctorReport {
	t.Helper()
	return awaitReport(t, func(r doctorReport) bool { return r.text(check, severity) != "" }, flags...)
}

// healthy ignores the speed and the free space of this machine's disk.
func healthy(r doctorReport) bool {
	return !slices.ContainsFunc(r.Findings, func(f finding) bool {
		return (f.Severity == "warning" || f.Severity == "critical") && f.Check != "fsync" && f.Check != "disk"
	})
}

func TestDoctorOnEachBackend(t *testing.T) {
	checks := map[harness.Kind]string{
		harness.Native:   "availability quorum alarms fsync memory quota compaction disk certificates backups encryption configuration",
		harness.SQLite:   "availability alarms fsync memory quota compaction disk certificates backups encryption configuration",
		harness.Postgres: "availability instances alarms fsync memory quota compaction postgres certificates backups encryption configuration",
		harness.MySQL:    "availability instances alarms fsync memory quota compaction mysql certificates backups encryption configuration",
		harness.Memory:   "availability alarms fsync memory quota compaction certificates backups configuration",
	}
	forEachBackend(t, func(t *testing.T, server *harness.Server) {
		writeKnownData(connect(t, server))
		report := awaitReport(t, healthy, endpoint(server)).expect("availability", "ok", "revision 12").expect("backups", "info", "--backup-url")
		var names []string
		for _, f := range report.Findings {
			names = append(names, f.Check)
			if f.Check == "fsync" && server.Kind != harness.Memory {
				expectText(t, f.Summary, "the 99th percentile")
			}
		}
		expectEqual(t, "checks", strings.Join(names, " "), checks[server.Kind])
		expectEqual(t, "member", report.Member+" "+report.Backend, "default "+string(server.Kind))
		expectText(t, keelson(t, "--version").stdout, "Keelson Version: "+report.Version+"\n")
		expectText(t, keelson(t, "doctor", endpoint(server)).stdout, "STATUS", "-> Set --backup-url")
		err := harness.MustDial(t, server).Invoke(t.Context(), "/keelson.Backup/Now", &emptypb.Empty{}, &emptypb.Empty{})
		expectText(t, fmt.Sprint(err), "FailedPrecondition", "--backup-url")
	})
}

func TestDoctorWhileMembersFail(t *testing.T) {
	t.Parallel()
	files, err := harness.NewTLS(t.TempDir())
	harness.Must(t, err)
	members := harness.StartCluster(t, harness.Options{Kind: harness.Native,
		Flags: []string{"--election-timeout=3000", "--peer-trusted-ca-file=" + files.CAFile}}, 3)
	harness.Eventually(t, func() error {
		leader, err := harness.AwaitLeader(members, timeout)
		harness.Must(t, err)
		members[0], members[leader] = members[leader], members[0]
		report := awaitReport(t, healthy, endpoint(members[0]))
		if !strings.Contains(report.text("peers", "ok"), "lag 0") {
			return fmt.Errorf("no lag in %+v", report.Findings)
		}
		report.expect("quorum", "ok", "3 of 3", "tolerates 1 failure").expect("certificates", "ok", "peer-ca").
			expect("peers", "ok", members[1].Name, members[2].Name, "round trip", "clock difference", "etcd version 3.7")
		return nil
	})
	first := endpoint(members[0])

	members[2].Signal(syscall.SIGSTOP)
	awaitFinding(t, "quorum", "warning", first, "--fail-on=critical").expect("quorum", "warning", "One more failure").
		expect("peers", "warning", members[2].Name, members[2].PeerURL)

	members[1].Kill()
	members[2].Kill()
	awaitReport(t, func(r doctorReport) bool { return strings.Contains(r.text("availability", "critical"), "no leader") }, first).
		expect("quorum", "critical", "1 of 3").expect("peers", "warning", members[1].Name, members[2].Name)
	expectEqual(t, "inspect without a leader", inspect(t, first).Revision, int64(1))
	doctor(t, endpoint(members[1])).expect("connection", "critical", "Connection refused", "start the server")

	// A member that starts without a quorum does not serve gRPC.
	members[0].Kill()
	started := make(chan error, 2)
	go func() { started <- members[0].Start() }()
	awaitReport(t, func(r doctorReport) bool { return strings.Contains(r.text("connection", "critical"), "no quorum") }, first)
	go func() { started <- members[1].Start() }()
	harness.Must(t, <-started)
	harness.Must(t, <-started)
	awaitFinding(t, "availability", "ok", first)
}

func TestDoctorOnAWrongEndpoint(t *testing.T) {
	t.Parallel()
	server := harness.Start(t, harness.Options{Kind: harness.Native})
	doctor(t, "--endpoint="+server.PeerURL).expect("connection", "critical", "--listen-client-urls")
	doctor(t, strings.Replace(endpoint(server), "http:", "https:", 1)).expect("connection", "critical", "Use http://")
}

func TestDoctorOnALearner(t *testing.T) {
	t.Parallel()
	voter := harness.Start(t, harness.Options{Kind: harness.Native})
	learner := harness.PrepareForTest(t, harness.Options{Kind: harness.Native, Name: "learner"})
	s := connect(t, voter)
	_, err := s.MemberAddAsLearner(s.ctx, []string{learner.PeerURL})
	harness.Must(t, err)
	learner.Flags = []string{"--initial-cluster-state=existing", "--initial-cluster=default=" + voter.PeerURL + ",learner=" + learner.PeerURL}
	harness.Must(t, learner.Start())
	awaitReport(t, healthy, endpoint(voter)).expect("peers", "info", "is a learner").expect("quorum", "info", "one voting member")
	awaitReport(t, healthy, endpoint(learner)).expect("availability", "ok", "The leader is default")
}

func TestDoctorOnPostgres(t *testing.T) {
	t.Parallel()
	database := harness.StartPostgres(t)
	url, err := database.CreateDatabase()
	harness.Must(t, err)
	server := harness.Start(t, harness.Options{Kind: harness.Postgres, Database: url})
	awaitFinding(t, "postgres", "ok", endpoint(server)).expect("postgres", "ok", "commits durably")

	name := harness.DatabaseOf(url)
	for _, statement := range []string{"ALTER SYSTEM SET fsync = off", "ALTER SYSTEM SET full_page_writes = off",
		"ALTER DATABASE " + name + " SET synchronous_commit = off", "ALTER DATABASE " + name + " CONNECTION LIMIT 6", "SELECT pg_reload_conf()"} {
		_, err := database.Exec(name, statement)
		harness.Must(t, err)
	}
	awaitReport(t, func(r doctorReport) bool {
		return r.text("postgres", "critical") != "" && strings.Contains(r.text("postgres", "warning"), "CONNECTION LIMIT allows 6")
	}, endpoint(server)).expect("postgres", "critical", "fsync is off").
		expect("postgres", "warning", "full_page_writes is off").expect("postgres", "info", "synchronous_commit = off")

	database.Pause()
	report := doctor(t, endpoint(server))
	database.Resume()
	report.expect("availability", "critical").expect("postgres", "critical", "A new connection to the database failed")

	harness.Must(t, database.Stop())
	awaitFinding(t, "availability", "critical", endpoint(server)).expect("postgres", "critical", "Connection refused")
}

func TestDoctorOnAFullStore(t *testing.T) {
	t.Parallel()
	server := harness.Start(t, harness.Options{Kind: harness.Native,
		Flags: []string{"--quota-backend-bytes=1000000", "--unsafe-no-fsync"}})
	s := connect(t, server)
	s.commit(put("a", 850_000))
	doctor(t, endpoint(server)).expect("quota", "warning", "85%").expect("alarms", "ok").expect("fsync", "critical", "--unsafe-no-fsync")
	if _, err := s.Do(s.ctx, put("b", 850_000)); err == nil {
		t.Fatal("the quota was not enforced")
	}
	awaitFinding(t, "alarms", "critical", endpoint(server)).expect("alarms", "critical", "NOSPACE", "keelson inspect")
}

func TestDoctorOnEncryption(t *testing.T) {
	t.Parallel()
	config := filepath.Join(t.TempDir(), "keys.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(config, "resources: [configmaps]", "first"))
	server := harness.Start(t, harness.Options{Kind: harness.Native, Flags: []string{"--encryption-config=" + config}})
	s := connect(t, server)
	s.commit(put("/registry/secrets/a/plain", 9), put("/registry/secrets/a/deleted", 9), put("/tenant/secrets/a/plain", 9),
		clientv3.OpPut("/registry/secrets/a/encrypted", "k8s:enc:aesgcm:v1:key:..."), put("/registry/example.com/secrets/a/custom", 9))
	s.commit(clientv3.OpDelete("/registry/secrets/a/deleted"))
	doctor(t, endpoint(server)).expect("encryption", "warning", "plaintext: 2 of 3")

	harness.Must(t, harness.WriteEncryptionConfig(config, "all: true", "first"))
	awaitFinding(t, "encryption", "ok", endpoint(server))
	harness.Must(t, os.WriteFile(config, []byte("not: [valid"), 0o600))
	awaitFinding(t, "encryption", "critical", endpoint(server)).expect("encryption", "critical", "was rejected")
}

func TestDoctorOnBackups(t *testing.T) {
	t.Parallel()
	destination := filepath.Join(t.TempDir(), "backups")
	harness.Must(t, os.Mkdir(destination, 0o700))
	server := harness.Start(t, harness.Options{Kind: harness.Native,
		Flags: []string{"--backup-url=" + destination, "--backup-archive-interval=1s"}})
	writeKnownData(connect(t, server))
	awaitReport(t, func(r doctorReport) bool { return strings.Contains(r.text("backups", "ok"), "up to revision 12") }, endpoint(server)).
		expect("backups", "ok", "full backup", destination)

	// A file takes the directory's place. The server may recreate the directory in between.
	harness.Eventually(t, func() error { return errors.Join(os.RemoveAll(destination), os.WriteFile(destination, nil, 0o600)) })
	connect(t, server).commit(put("a", 1))
	awaitReport(t, func(r doctorReport) bool {
		return strings.Contains(r.text("backups", "warning"), "Backups are failing")
	}, endpoint(server)).
		expect("backups", "warning", destination)
}

func enableAuth(s store) {
	for _, user := range []string{"root", "alice"} {
		_, err := s.UserAdd(s.ctx, user, "password")
		harness.Must(s.t, err)
	}
	_, err := s.UserGrantRole(s.ctx, "root", "root")
	harness.Must(s.t, err)
	_, err = s.AuthEnable(s.ctx)
	harness.Must(s.t, err)
}

func TestReportsNeedRoot(t *testing.T) {
	t.Parallel()
	server := harness.Start(t, harness.Options{Kind: harness.Native, Flags: []string{"--bcrypt-cost=4"}})
	s := connect(t, server)
	writeKnownData(s)
	enableAuth(s)

	for _, flags := range [][]string{{endpoint(server)}, {endpoint(server), "--user=alice:password"}, {endpoint(server), "--user=root:wrong"}} {
		r := keelson(t, append([]string{"inspect"}, flags...)...)
		expectEqual(t, "refused inspect", []any{r.code, r.stdout}, []any{1, ""})
		expectText(t, r.stderr, "root role")
		expectEqual(t, "findings", len(doctor(t, flags...).expect("connection", "critical", "root role").Findings), 1)
	}
	expectEqual(t, "as root", inspect(t, endpoint(server), "--user=root:password"), knownReport())
	awaitFinding(t, "availability", "ok", endpoint(server), "--user=root:password")
}

// A login goes through the log, but a certificate names its user without it.
func TestDoctorWithAuthAndNoQuorum(t *testing.T) {
	t.Parallel()
	files := harness.MutualTLS(t)
	root, err := files.ForUser("root")
	harness.Must(t, err)
	members := harness.StartCluster(t, harness.Options{Kind: harness.Native, TLS: root,
		Flags: []string{"--bcrypt-cost=4", "--election-timeout=2000"}}, 2)
	enableAuth(connect(t, members[0]))
	members[1].Kill()

	flags := []string{endpoint(members[0]), "--cacert=" + root.CAFile, "--cert=" + root.ClientCert, "--key=" + root.ClientKey}
	awaitFinding(t, "quorum", "critical", flags...).expect("certificates", "ok", "client-ca")
	awaitFinding(t, "quorum", "critical", append(flags, "--user=root:password")...)
}
