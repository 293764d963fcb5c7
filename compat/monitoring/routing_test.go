package monitoring

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// alertLabels reads "NAME SEVERITY [INSTANCE]".
func alertLabels(text, job string) labels {
	words := strings.Fields(text)
	out := labels{"alertname": "Keelson" + words[0], "severity": words[1], "job": job}
	if len(words) > 2 {
		out["instance"] = words[2]
	}
	return out
}

func TestInhibition(t *testing.T) {
	t.Parallel()
	m := startAlertmanager(t)
	for i, c := range []struct {
		source, target string
		inhibited      bool
	}{
		{"QuotaLowSpace critical a", "QuotaLowSpace warning a", true},
		{"QuotaLowSpace critical a", "QuotaLowSpace warning b", false},
		{"QuotaLowSpace critical a", "MemoryLowSpace warning a", false},
		{"AllMembersDown critical", "MemberDown warning a", true},
		{"MemberDown warning a", "PeerUnreachable warning b", true},
		{"MemberDown warning a", "NoLeader critical b", false},
		{"NoLeader critical a", "FailedRequests critical a", true},
		{"DatabaseUnreachable critical a", "FailedProposals warning a", true},
		{"NoLeader critical a", "FailedRequests critical b", false},
		{"NoSpaceAlarm critical", "FailedRequests critical b", true},
		{"NoSpaceAlarm critical", "FastGrowth warning b", true},
	} {
		// The same target in another store is never inhibited.
		job := "keelson-" + strconv.Itoa(i)
		target, elsewhere := alertLabels(c.target, job), alertLabels(c.target, job+"-other")
		source := alertLabels(c.source, job)
		body, err := json.Marshal([]object{{"labels": source}, {"labels": target}, {"labels": elsewhere}})
		harness.Must(t, err)
		response, err := httpClient.Post("http://"+m.address+"/api/v2/alerts", "application/json", bytes.NewReader(body))
		harness.Must(t, err)
		harness.Must(t, response.Body.Close())
		if response.StatusCode != http.StatusOK {
			t.Fatal(response.Status)
		}
		harness.Eventually(t, func() error {
			var active []struct{ Labels labels }
			if err := getJSON(m.address, "/api/v2/alerts?inhibited=false", &active); err != nil {
				return err
			}
			isActive := func(want labels) bool {
				return slices.ContainsFunc(active, func(a struct{ Labels labels }) bool { return hasLabels(a.Labels, want) })
			}
			if !isActive(source) || !isActive(elsewhere) || isActive(target) == c.inhibited {
				return fmt.Errorf("%+v: the active alerts are %v", c, active)
			}
			return nil
		})
	}
}

func TestInhibitRulesNameShippedAlerts(t *testing.T) {
	names := alertNames(t)
	config := readFile(t, shipped("alertmanager.yaml"))
	for _, matcher := range regexp.MustCompile(`alertname=~?"Keelson\(?([\w|]+)`).FindAllStringSubmatch(config, -1) {
		for name := range strings.SplitSeq(matcher[1], "|") {
			if !slices.Contains(names, "Keelson"+name) {
				t.Errorf("there is no alert Keelson%s", name)
			}
		}
	}
}
