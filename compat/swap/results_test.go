package main

import (
	"slices"
	"testing"
)

func TestOnlyADifferenceBeyondTheSpreadsCounts(t *testing.T) {
	for _, c := range []struct {
		first, other []float64
		want         verdict
	}{
		{[]float64{9, 10, 11}, []float64{11, 12, 13}, noDifference},
		{[]float64{9, 10, 11}, []float64{12, 13, 14}, higher},
		{[]float64{9, 10, 11}, []float64{6, 7, 8}, lower},
		{[]float64{9, 10, 30}, []float64{19, 20, 21}, noDifference},
		{[]float64{100, 100, 100}, []float64{104, 104, 104}, noDifference},
		{[]float64{0, 0, 0}, []float64{0, 0, 0}, noDifference},
		{[]float64{0, 0, 0}, []float64{1, 1, 1}, higher},
		{[]float64{1, 1}, []float64{9, 9, 9}, unknown},
	} {
		if got := judge(newCell(c.first, ""), newCell(c.other, "")); got != c.want {
			t.Errorf("%v against %v: got %s, want %s", c.other, c.first, got, c.want)
		}
	}
}

func TestReach(t *testing.T) {
	type sent = map[storeRequest]float64
	for name, c := range map[string]struct {
		request request
		sent    sent
		want    reach
	}{
		"writes":                     {request{verb: "patch"}, sent{{"update", "pods"}: 100}, reachedFully},
		"writes of another resource": {request{verb: "create"}, sent{{"create", "secrets"}: 100}, reachedNot},
		"refused writes beside gets": {request{verb: "create", refused: true}, sent{{"get", "pods"}: 100}, reachedNot},
		"gets":                       {request{verb: "get"}, sent{{"get", "pods"}: 100}, reachedFully},
		"cached gets beside deletes": {request{verb: "get", acceptsOld: true}, sent{{"get", "pods"}: 100}, reachedNot},
		"cached lists":               {request{verb: "list"}, sent{{"list", "pods"}: 1}, reachedNot},
		"consistent cached lists":    {request{verb: "list"}, sent{{"getCurrentResourceVersion", "pods"}: 100}, reachedForRevision},
		"half of the lists":          {request{verb: "list"}, sent{{"list", "pods"}: 50}, reachedPartly},
	} {
		c.request.resource = "pods"
		if got := reachOf(slices.Repeat([]request{c.request}, 100), c.sent, true); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAListOfOneNameWithoutTheCacheIsAGet(t *testing.T) {
	if got := reachOf([]request{{verb: "list", resource: "pods"}}, map[storeRequest]float64{{"get", "pods"}: 1}, false); got != reachedFully {
		t.Errorf("got %q", got)
	}
}

func TestARequestThatSomeRoundsLack(t *testing.T) {
	values := []value{{requestsRow, 5}, {failedRow, 0}, {medianRow, 2}}
	with := sample{groups: []measuredGroup{{byRequest, "get pods", reachedFully, values}}}
	var got []string
	for _, r := range rowsOf([][]sample{{{}, with}, {{}, {}}, {{}, {}}}) {
		got = append(got, r.Figure, r.Value(0), r.Value(1), r.Difference(1), r.Reached())
	}
	if want := []string{requestsRow, "0 ±0", "0 ±5", "none", "yes", medianRow, "-", "2", "", "yes"}; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

// The workload's arguments, a password with @, and one in the word after its flag stayed in the results.
func TestTheCommandLineHasNoPasswords(t *testing.T) {
	for want, arguments := range map[string][]string{
		`'postgres --backend-url=postgres://me:xxxxx@db/k?password=xxxxx&a=b'`: {"postgres --backend-url=postgres://me:h@s/h@db/k?password=hush&a=b"},
		`'./store --password xxxxx --user=xxxxx --token=xxxxx -v'`:             {"./store --password hush --user=root:hush --token=hush -v"},
		`-apiserver --token xxxxx`:                                             {"-apiserver", "--token", "hush"},
		`native -- load ...`:                                                   {"native", "--", "KEY=hush", "load", "-p", "hush"},
		`'it'\''s' http://a:1/b -- ./run`:                                      {"it's", "http://a:1/b", "--", "./run"},
	} {
		if got := commandLine(arguments); got != "./dev swap "+want {
			t.Errorf("got %s, expected %s", got, want)
		}
	}
}
