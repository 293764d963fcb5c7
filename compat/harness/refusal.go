package harness

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var acceptFlag = regexp.MustCompile(`--accept-store=[0-9a-f]{8}`)

// ExpectRefusal starts a server that must end by itself with all the phrases in its log. It returns the log of that start.
func ExpectRefusal(t testing.TB, s *Server, phrases ...string) string {
	t.Helper()
	before, _ := os.ReadFile(s.LogFile) // a first start has none
	err := s.Start()
	if err == nil || !strings.Contains(err.Error(), "ended before it was ready") {
		t.Fatalf("%s was not refused: %v", s.Name, err)
	}
	log := s.Log()[len(before):]
	for _, phrase := range phrases {
		if !strings.Contains(log, phrase) {
			t.Fatalf("the refusal lacks %q:\n%s", phrase, log)
		}
	}
	return log
}

// AcceptFlag returns the flag by which an operator overrules the refusal in a log.
func AcceptFlag(t testing.TB, log string) string {
	t.Helper()
	flag := acceptFlag.FindString(log)
	if flag == "" {
		t.Fatalf("no --accept-store in:\n%s", log)
	}
	return flag
}

// StartAccepted starts a server that is refused at first, with the flag that the refusal gives. The flag stays, as in a unit.
func StartAccepted(t testing.TB, s *Server, phrases ...string) {
	t.Helper()
	s.Flags = append(slices.Clone(s.Flags), AcceptFlag(t, ExpectRefusal(t, s, phrases...)))
	Must(t, s.Start())
}
