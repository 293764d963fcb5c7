package harness

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestLinesHoldEachWay has a process dial this one through a gate: it says "tick" all the time, and repeats what it hears.
func TestLinesHoldEachWay(t *testing.T) {
	listener, port, err := listenOnFreePort()
	Must(t, err)
	defer listener.Close()
	lines := NewLines()
	defer lines.Close()
	here, other := &Server{PeerURL: fmt.Sprintf("http://127.0.0.1:%d", port)}, &Server{PeerURL: "http://127.0.0.1:1"}
	here.pid.Store(int64(os.Getpid()))
	Must(t, lines.Connect(here))
	Must(t, lines.Connect(other))
	gate := here.PeerURL[strings.LastIndex(here.PeerURL, ":")+1:]
	daemon, err := StartDaemon([]string{"bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/" + gate +
		"; while sleep 0.02; do echo tick >&3; done & while read -r line <&3; do echo $line >&3; done"}, filepath.Join(t.TempDir(), "log"))
	Must(t, err)
	defer daemon.Kill()
	other.pid.Store(int64(daemon.Pid()))
	conn, err := listener.Accept()
	Must(t, err)
	defer conn.Close()
	heard := make(chan string)
	go func() {
		defer close(heard)
		for reader := bufio.NewScanner(conn); reader.Scan(); {
			heard <- reader.Text()
		}
	}()
	hears := func(word string) {
		t.Helper()
		for line := range heard {
			if line == word {
				return
			}
		}
		t.Fatalf("the connection ended before %q came", word)
	}
	say := func(word string) {
		t.Helper()
		_, err := fmt.Fprintln(conn, word)
		Must(t, err)
	}
	say("first")
	hears("first")
	lines.Hold(here, other)
	say("second")
	for range 20 {
		if line := <-heard; line != "tick" {
			t.Fatalf("%q came through a line that is held", line)
		}
	}
	lines.Heal()
	hears("second")
	lines.Hold(other, here)
	for silent := false; !silent; { // what had passed before still comes
		select {
		case <-heard:
		case <-time.After(500 * time.Millisecond):
			silent = true
		}
	}
	lines.Slow(time.Millisecond)
	lines.Heal()
	hears("tick")
	lines.Cut()
	for range heard { // until it ends
	}
}
