package deploy

import (
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// createDatabase starts a database server that requires client certificates, and returns the password.
func createDatabase(r *release, kind harness.Kind) string {
	t := r.t
	database := harness.StartDatabase(t, kind)
	address, _, _ := strings.Cut(harness.MustValue(database.CreateDatabase())(t), "?")
	files := harness.MustValue(harness.NewTLS(t.TempDir()))(t)
	harness.Must(t, database.UseTLS(files))
	if kind == harness.Postgres {
		address += "?gssencmode=disable"
	}
	r.createSecret("database", map[string][]byte{"url": []byte(address)})
	r.createSecret("database-ca", map[string][]byte{"ca.crt": read(t, files.CAFile)})
	r.createSecret("database-client", map[string][]byte{"tls.crt": read(t, files.ClientCert), "tls.key": read(t, files.ClientKey)})
	password, _, _ := strings.Cut(strings.Split(address, ":")[2], "@")
	return password
}

// startInstances runs the two pods of the Deployment, and returns a client for each.
func startInstances(k *kubelet, suffix string) (pods []*pod, clients []*clientv3.Client) {
	deployment := k.get("Deployment", fullName)
	for i := range 2 {
		pods = append(pods, k.start(deployment, fmt.Sprintf("%s-%s%d", fullName, suffix, i)))
	}
	for _, p := range pods {
		p.awaitReady()
		clients = append(clients, connect(k.t, k.url(p, "https", fullName, "client"), clientTLS(k.t, k.secret("client"), "")))
	}
	return pods, clients
}

func testPostgres(r *release) { testDatabase(r, harness.Postgres) }
func testMySQL(r *release)    { testDatabase(r, harness.MySQL) }

// testDatabase runs two instances with TLS from Secrets, and backups to S3 with an access key. It restores them
// into another schema with a web identity.
func testDatabase(r *release, kind harness.Kind) {
	t, k, name := r.t, newKubelet(r), string(kind)
	password := createDatabase(r, kind)
	ca := newIssuer(t)
	k.createSecret("server", ca.issue(certificateSpec{DNSNames: []string{fullName}, Usages: []string{"server auth"}}))
	k.createSecret("client", ca.issue(clientCertificate))
	k.createSecret("encryption", encryptionSecret(t, "key1"))
	s3, endpoint := k.startS3()
	k.createSecret("s3", map[string][]byte{"AWS_ACCESS_KEY_ID": []byte(harness.S3AccessKey),
		"AWS_SECRET_ACCESS_KEY": []byte(harness.S3SecretKey)})
	values := []string{"backend=" + name, "replicas=2", name + ".urlSecret=database", name + ".caSecret=database-ca",
		name + ".clientCertSecret=database-client", "tls.client.secretName=server", "encryption.secretName=encryption",
		"backup.url=s3://" + s3.Bucket + "/store?region=us-east-1", "backup.archiveInterval=1s",
		"extraEnv[0].name=AWS_ENDPOINT_URL", "extraEnv[0].value=" + endpoint} // for S3 and STS
	k.helm("install", slices.Concat(values, []string{"backup.credentialsSecret=s3"})...)
	pods, clients := startInstances(k, "a")
	revision := put(t, clients[0], secretKey, secretValue)
	expectValue(t, clients[1], secretKey, secretValue)
	k.awaitArchived(pods, revision)
	for _, p := range pods {
		if commandLine := string(read(t, fmt.Sprintf("/proc/%d/cmdline", p.Pid()))); strings.Contains(commandLine, ":"+password+"@") {
			t.Errorf("the password is on the command line: %q", commandLine)
		}
	}
	pods[0].Kill()
	put(t, clients[1], "served", "by the other instance")

	k.expectRefusedUpgrade("would not have its data", name+".schema=restored")
	k.helm("uninstall")
	pods[1].Kill()
	k.helm("install", slices.Concat(values, []string{"restore.enabled=true", name + ".schema=restored",
		"backup.webIdentity.roleArn=arn:aws:iam::123456789012:role/backup"})...)
	k.runJobs(1)
	k.expectRefusedUpgrade("the release has "+name+".schema=restored", "restore.enabled=false", name+".schema=keelson")
	k.helm("upgrade", "restore.enabled=false")
	_, clients = startInstances(k, "b")
	expectValue(t, clients[0], secretKey, secretValue)
	if restored := get(t, clients[1], secretKey).Header.Revision; restored < revision+1000 {
		t.Errorf("revision %d was restored as %d, without a bump", revision, restored)
	}
}
