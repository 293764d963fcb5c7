package monitoring

import (
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v2"

	"keelson/compat/harness"
)

// serviceMonitorSettings are the settings that make a static job look like the one that the Prometheus Operator
// derives from the shipped ServiceMonitor: the labels of Kubernetes' discovery, then the ServiceMonitor's relabelings.
func serviceMonitorSettings(t *testing.T) string {
	t.Helper()
	var monitor struct {
		Spec struct {
			Endpoints []struct{ Relabelings []object }
		}
	}
	harness.Must(t, yaml.Unmarshal([]byte(readFile(t, shipped("servicemonitor.yaml"))), &monitor))
	relabelings := append([]object{
		{"targetLabel": "__meta_kubernetes_namespace", "replacement": "tenant"},
		{"targetLabel": "__meta_kubernetes_service_name", "replacement": "store"},
		{"targetLabel": "__meta_kubernetes_pod_name", "replacement": "store-0"},
	}, monitor.Spec.Endpoints[0].Relabelings...)
	text, err := yaml.Marshal(object{"relabel_configs": relabelings})
	harness.Must(t, err)
	return "  " + strings.NewReplacer("targetLabel", "target_label", "sourceLabels", "source_labels", "\n", "\n  ").Replace(string(text))
}

func TestPostgres(t *testing.T) {
	t.Parallel()
	const job = "keelson/tenant/store"
	database := harness.StartPostgres(t)
	options := serverOptions(t, harness.Postgres, t.TempDir())
	options.Flags = append(options.Flags, "--quota-backend-bytes=1Gi") // which the dashboard plots
	var err error
	options.Database, err = database.CreateDatabase()
	harness.Must(t, err)
	options.Flags = append(options.Flags, "--memory-limit-bytes=16777216")
	server := harness.PrepareForTest(t, options)
	target := addMetricsURL(t, server)
	harness.Must(t, server.Start())
	s := startStack(t, []string{target}, serviceMonitorSettings(t))
	startLoad(t, harness.Connect(t, server))
	alert := func(name string) labels { return labels{"alertname": name, "job": job, "instance": "store-0"} }

	harness.Must(t, database.Stop())
	s.await(t, "firing", "page", alert("KeelsonDatabaseUnreachable"))
	harness.Must(t, database.Start())
	s.await(t, "resolved", "page", alert("KeelsonDatabaseUnreachable"))

	setReadOnly := func(value string) {
		for _, statement := range []string{"ALTER SYSTEM SET default_transaction_read_only = " + value, "SELECT pg_reload_conf()"} {
			_, err := database.Exec("postgres", statement)
			harness.Must(t, err)
		}
	}
	setReadOnly("on")
	s.await(t, "firing", "page", alert("KeelsonDatabaseRejectsWrites"))
	setReadOnly("off")
	s.await(t, "resolved", "page", alert("KeelsonDatabaseRejectsWrites"))

	fill(t, server, "keelson_memory_data_bytes", "keelson_memory_limit_bytes")
	s.await(t, "firing", "ticket", alert("KeelsonMemoryLowSpace"))
	removeFiller(t, server)
	s.await(t, "resolved", "ticket", alert("KeelsonMemoryLowSpace"))

	checkDashboard(t, s, job, "Raft (native backend)")
	s.awaitHealthy(t)
	s.neverFired(t, `Leader|Quorum|Peer|Fsync|Checkpoint|Quota`)
}

// An instance reports no leader while it starts, which used to page as an unreachable database.
func TestInstanceThatWaitsForItsKMSPlugin(t *testing.T) {
	t.Parallel()
	dir, target, clientURL := t.TempDir(), harness.FreeAddress(t), "http://"+harness.FreeAddress(t)
	config := filepath.Join(dir, "encryption.yaml")
	writeFile(t, config, `apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers:
  - kms: {apiVersion: v2, name: absent, endpoint: "unix:///nonexistent/kms.sock"}
`)
	binary, err := harness.KeelsonBinary()
	harness.Must(t, err)
	startDaemon(t, binary, "--backend=sqlite", "--data-dir="+filepath.Join(dir, "data"), "--encryption-config="+config,
		"--listen-client-urls="+clientURL, "--advertise-client-urls="+clientURL, "--listen-metrics-urls=http://"+target)
	s := startStack(t, []string{target}, "")
	s.await(t, "firing", "page", labels{"alertname": "KeelsonAllMembersStarting"})
	s.await(t, "firing", "ticket", labels{"alertname": "KeelsonMemberStuckStarting", "instance": target})
	s.awaitData(t, `absent(ALERTS{alertname=~"Keelson(Database|NoLeader|Quorum).*"})`)
}
