package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
	"keelson/compat/kube"
)

const configMaps = "/api/v1/namespaces/shop/configmaps"

// drill is a kube-apiserver on the members of the pages, and an informer on its ConfigMaps.
type drill struct {
	t        *testing.T
	server   *kube.APIServer
	informer *kube.Informer
}

func startDrill(p *pages) *drill {
	t := p.t
	d := &drill{t: t, server: kube.StartAPIServer(t,
		p.places.Replace("--etcd-servers=http://10.0.0.1:2379,http://10.0.0.2:2379,http://10.0.0.3:2379"))}
	d.server.MustDo(d.t, "POST", "/api/v1/namespaces", `{"metadata":{"name":"shop"}}`)
	d.informer = d.server.StartInformer(t, "shop")
	return d
}

// awaitArchived waits until the newest timeline of the backups has all writes so far.
func (d *drill) awaitArchived(url string) {
	d.t.Helper()
	var objects struct {
		Metadata struct {
			ResourceVersion int64 `json:",string"`
		}
	}
	harness.Must(d.t, json.Unmarshal(d.server.MustDo(d.t, "GET", configMaps, ""), &objects))
	binary := harness.MustValue(harness.KeelsonBinary())(d.t)
	harness.Eventually(d.t, func() error {
		var list struct {
			Timelines []struct {
				Restorable []struct {
					Last int64 `json:"last_revision"`
				}
			}
		}
		output, err := exec.Command(binary, "backup", "list", "--backup-url="+url, "-o", "json").Output()
		if err := errors.Join(err, json.Unmarshal(output, &list)); err != nil || len(list.Timelines) == 0 {
			return fmt.Errorf("no timeline: %v: %s", err, output)
		}
		ranges, want := list.Timelines[len(list.Timelines)-1].Restorable, objects.Metadata.ResourceVersion
		return harness.Expect(len(ranges) > 0 && ranges[len(ranges)-1].Last >= want, "revision %d is not archived: %s", want, output)
	})
}

// TestRestoreDrill follows backup.md, undo.md and recovery.md under a kube-apiserver and an informer that keep running. Objects
// are deleted and brought back by prefix; then they are deleted again, and all three data directories are destroyed.
func TestRestoreDrill(t *testing.T) {
	t.Parallel()
	p := openPages(t)
	place := []string{"/mnt/backups", filepath.Join(p.folder, "backups")}
	p.onThreeMachines(harness.DocumentedCommands(t, "backup.md", "Continuous backup"), place...)
	d := startDrill(p)
	p.follow("backup.md", "Checking backups", place...)
	for _, name := range []string{"a", "b", "c"} {
		d.server.MustDo(d.t, "POST", configMaps, kube.ConfigMap(name, "1"))
	}
	d.informer.Await(d.t, "a=1 b=1 c=1")

	// The operator notices the mistake later than the archive does.
	mistake := func() []string {
		d.awaitArchived(place[1])
		before := time.Now().UTC().Format(time.RFC3339Nano)
		d.server.MustDo(d.t, "DELETE", configMaps+"/a", "")
		d.server.MustDo(d.t, "DELETE", configMaps+"/b", "")
		d.server.MustDo(d.t, "PUT", configMaps+"/c", kube.ConfigMap("c", "wrong"))
		p.run(fmt.Sprintf("until rm -f check.db && keelson restore --backup-url=%s --to-time=%s --to=snapshot:check.db; "+
			"do sleep 1; done", place[1], time.Now().UTC().Format(time.RFC3339Nano)))
		return append([]string{"2026-01-31T14:05:00Z", before}, place...)
	}
	exchanged := mistake()
	d.informer.Await(d.t, "c=wrong")
	p.follow("undo.md", "Restoring selected keys", exchanged...)
	d.informer.Await(d.t, "a=1 b=1 c=1")

	exchanged = mistake()
	d.server.MustDo(d.t, "POST", configMaps, kube.ConfigMap("later", "1"))
	d.informer.Await(d.t, "c=wrong later=1")
	for name := range p.servers {
		p.kill(name)
		directory := filepath.Join(p.folder, name+"-keelson")
		_, err := os.Stat(filepath.Join(directory, "member"))
		harness.Must(t, err)
		harness.Must(t, os.RemoveAll(directory))
	}
	p.follow("recovery.md", "Choosing a restore point", exchanged...)
	steps := harness.DocumentedCommands(t, "recovery.md", "Restoring a cluster")
	p.onThreeMachines(steps[:2], exchanged...)
	p.onThreeMachines([]string{steps[0], steps[2]}, exchanged...)
	p.follow("recovery.md", "Verifying a restore")
	d.informer.Await(d.t, "a=1 b=1 c=1")
	d.server.MustDo(d.t, "GET", configMaps+"/a", "")
	d.server.MustDo(d.t, "PUT", configMaps+"/b", kube.ConfigMap("b", "2"))
	d.informer.Await(d.t, "a=1 b=2 c=1")
	// Until then the second member cannot tell the writer from a copy, and refuses to take over.
	d.awaitArchived(place[1])
	p.run(strings.NewReplacer(place...).Replace("keelson backup now --endpoint=http://10.0.0.2:2379 && " +
		"keelson backup list --backup-url=/mnt/backups | grep -c ^Timeline | grep -vx 1"))
}
