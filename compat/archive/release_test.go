// What a review of the release's files looks for.

package archive

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"keelson/compat/harness"
)

type bom struct {
	Metadata struct {
		Component struct {
			Pedigree struct{ Commits []struct{ UID string } }
		}
	}
	Components []struct {
		Type, Name, Version, Purl string
		Licenses                  []struct{ Expression string }
		Properties                []struct{ Name, Value string }
	}
}

func readBOM(t *testing.T, folder string) (out bom) {
	harness.Must(t, json.Unmarshal(harness.MustValue(os.ReadFile(filepath.Join(folder, "sbom.cdx.json")))(t), &out))
	return out
}

func TestNothingSaysWhenOrWhereItWasBuilt(t *testing.T) {
	t.Parallel()
	file := harness.MustValue(os.Open(File(t, runtime.GOARCH)))(t)
	defer file.Close()
	entries := tar.NewReader(harness.MustValue(gzip.NewReader(file))(t))
	times := map[int64]bool{}
	for {
		entry, err := entries.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		harness.Must(t, err)
		times[entry.ModTime.Unix()] = true
		if bytes.Contains(harness.MustValue(io.ReadAll(entries))(t), []byte(harness.Root()+"/build/")) {
			t.Errorf("%s names the build folder", entry.Name)
		}
		if filepath.Base(entry.Name) == "keelson" && entry.Typeflag != tar.TypeSymlink {
			t.Error("the server is in the archive twice")
		}
	}
	if len(times) != 1 {
		t.Errorf("the entries have the times %v", times)
	}
}

func TestLicencesCommitAndSources(t *testing.T) {
	t.Parallel()
	folder := Unpack(t, runtime.GOARCH)
	sbom := readBOM(t, folder)
	commits, version := sbom.Metadata.Component.Pedigree.Commits, harness.Execute(t, filepath.Join(folder, "etcd"), "--version")
	if len(commits) != 1 || !strings.Contains(version, "Git SHA: "+commits[0].UID+"\n") {
		t.Errorf("the SBOM has the commits %v, and the server prints\n%s", commits, version)
	}

	sources := harness.Execute(t, "tar", "--list", "--file="+strings.TrimSuffix(File(t, runtime.GOARCH), ".tar.gz")+".lgpl-sources.tar")
	var underLGPL []string
	for _, component := range sbom.Components {
		if component.Type != "library" {
			continue
		}
		if len(component.Licenses) != 1 {
			t.Fatalf("%s has the licences %v", component.Name, component.Licenses)
		}
		if strings.Contains(component.Licenses[0].Expression, "LGPL") {
			underLGPL = append(underLGPL, component.Name)
			if source := component.Properties[0].Value; !strings.Contains(sources, "lgpl/"+source+"_") {
				t.Errorf("%s is not among\n%s", source, sources)
			}
		}
	}
	if got := strings.Join(underLGPL, " "); got != "libc6-dev libcrypt-dev libmariadb-dev" {
		t.Errorf("under the LGPL are %s", got)
	}
}
