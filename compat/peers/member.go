// Package peers puts members of our own beside a real etcd: they speak its protocol between members.
package peers

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

// member is a running raft_member: Raft and the network of a member, with no store behind them.
type member struct {
	t     *testing.T
	id    uint64
	input io.WriteCloser
	lines chan string // what it says; closed when it has ended
}

// identity is what a member has to know before it starts.
type identity struct {
	id, cluster uint64
	port        int
	others      map[uint64]string // their peer URLs
	tls         *harness.TLS      // between members; nil: plaintext
}

// startMember starts one that ends with the test.
func startMember(t *testing.T, who identity) *member {
	t.Helper()
	binary, err := harness.TestBinary("tests/raft/peer/raft_member")
	harness.Must(t, err)
	arguments := []string{fmt.Sprintf("%x", who.id), fmt.Sprintf("%x", who.cluster), fmt.Sprint(who.port), "none"}
	if who.tls != nil {
		arguments[3] = strings.Join([]string{who.tls.ServerCert, who.tls.ServerKey, who.tls.CAFile}, ",")
	}
	for id, url := range who.others {
		arguments = append(arguments, fmt.Sprintf("%x=%s", id, url))
	}
	command := exec.Command(binary, arguments...)
	command.Stderr = os.Stderr
	input, err := command.StdinPipe()
	harness.Must(t, err)
	output, err := command.StdoutPipe()
	harness.Must(t, err)
	harness.Must(t, command.Start())
	m := &member{t: t, id: who.id, input: input, lines: make(chan string, 1<<16)}
	go func() {
		defer close(m.lines)
		for scanner := bufio.NewScanner(output); scanner.Scan(); {
			m.lines <- scanner.Text()
		}
	}()
	t.Cleanup(func() {
		_ = input.Close() // it ends with its input
		for range m.lines {
		}
		if err := command.Wait(); err != nil {
			t.Errorf("raft_member: %v", err)
		}
	})
	return m
}

func (m *member) tell(command string) {
	m.t.Helper()
	_, err := io.WriteString(m.input, command+"\n")
	harness.Must(m.t, err)
}

// await reads what it says up to a line that begins with `word`, and gives the numbers behind that.
func (m *member) await(word string, fits func(numbers []uint64) bool) {
	m.t.Helper()
	limit := time.After(30 * time.Second)
	for {
		select {
		case line, ok := <-m.lines:
			if !ok {
				m.t.Fatalf("it ended before it said %q", word)
			}
			fields := strings.Fields(line)
			if fields[0] == "fault" {
				m.t.Fatal(line)
			}
			if fields[0] == word && fits(numbers(m.t, word, fields[1:])) {
				return
			}
		case <-limit:
			m.t.Fatalf("it did not say %q in time", word)
		}
	}
}

func numbers(t *testing.T, word string, fields []string) []uint64 {
	t.Helper()
	format := "%d"
	if word == "leader" {
		format = "%x"
	}
	out := make([]uint64, len(fields))
	for i, field := range fields {
		_, err := fmt.Sscanf(field, format, &out[i])
		harness.Must(t, err)
	}
	return out
}
