package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/exit"
)

// terminal is a latencydemo that runs in the foreground of its own terminal.
type terminal struct {
	cmd    *exec.Cmd
	screen *os.File      // reading gives what the terminal shows; writing types on its keyboard
	ended  chan struct{} // closed when the process has ended

	mu    sync.Mutex
	shown bytes.Buffer
}

func startInTerminal(t *testing.T, env []string, args ...string) *terminal {
	t.Helper()
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		t.Skipf("no terminals here: %v", err)
	}
	screen := os.NewFile(uintptr(fd), "terminal")
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	tty, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer tty.Close()
	modes, err := unix.IoctlGetTermios(int(tty.Fd()), unix.TCGETS)
	if err != nil {
		t.Fatal(err)
	}
	modes.Lflag |= unix.TOSTOP
	if err := unix.IoctlSetTermios(int(tty.Fd()), unix.TCSETS, modes); err != nil {
		t.Fatal(err)
	}
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	x := &terminal{cmd: exec.Command(exe, args...), screen: screen, ended: make(chan struct{})}
	x.cmd.Env = commandEnv(t)
	x.cmd.Env = append(x.cmd.Env, env...)
	x.cmd.Stdin, x.cmd.Stdout, x.cmd.Stderr = tty, tty, tty
	x.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := x.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { _, _ = io.Copy(x, screen) }() // ends with the terminal
	go func() {
		_ = x.cmd.Wait() // ProcessState says how it ended
		close(x.ended)
	}()
	t.Cleanup(func() { // if the test failed; the trial ends with its parent
		_ = x.cmd.Process.Kill()
		_ = screen.Close()
	})
	return x
}

func (x *terminal) Write(p []byte) (int, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.shown.Write(p)
}

func (x *terminal) text() string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.shown.String()
}

func (x *terminal) waitFor(t *testing.T, text string) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(time.Minute); !strings.Contains(x.text(), text); <-tick.C {
		if time.Now().After(end) {
			t.Fatalf("%q is not shown:\n%s", text, x.text())
		}
	}
}

func (x *terminal) exitCode(t *testing.T) int {
	t.Helper()
	select {
	case <-x.ended:
		return x.cmd.ProcessState.ExitCode()
	case <-time.After(time.Minute):
		t.Fatalf("still runs after a minute:\n%s", x.text())
		return 0
	}
}

// With --repeat, the trials run in the background of the terminal. After "stty tostop", a terminal stops background
// processes that write to it. Once, this stopped every trial for ever at its first line of progress, which shows the phase.
func TestSequenceInATerminal(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, tt := range []struct {
		name string
		end  func(x *terminal) error
	}{
		{"Ctrl-C", func(x *terminal) error { _, err := x.screen.WriteString("\x03"); return err }},
		{"closed", func(x *terminal) error { return x.screen.Close() }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if tt.name == "closed" {
				racetest.NeedHangups(t)
			}
			file := filepath.Join(t.TempDir(), "records.jsonl")
			x := startInTerminal(t, nil, "--awake", "off", "--repeat", "2", "--topology", "split", "--warmup", "0", "--duration", "60s", "--json", file)
			x.waitFor(t, "measure     ━")
			x.waitFor(t, "s left   ")
			if err := tt.end(x); err != nil {
				t.Fatal(err)
			}
			if code := x.exitCode(t); code != exit.Invalid {
				t.Errorf("exit code %d, want %d:\n%s", code, exit.Invalid, x.text())
			}
			if records := recordsIn(t, file); len(records) != 1 || !records[0].Interrupted {
				t.Errorf("%d records, want the interrupted one:\n%s", len(records), x.text())
			}
		})
	}
}

// On a terminal, the verdict has a colour, and takes the place of the live line.
func TestColoursOnATerminal(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, tt := range []struct {
		noColour string
		want     string
	}{
		{"", "\x1b[1;32mvalid      \x1b[0m \x1b[1m"},
		{"1", "valid       "},
	} {
		t.Run("NO_COLOR="+tt.noColour, func(t *testing.T) {
			x := startInTerminal(t, []string{"NO_COLOR=" + tt.noColour, "TERM=xterm"}, "--total", "200", "--warmup", "10", "--awake", "off")
			if code := x.exitCode(t); code != exit.Valid {
				t.Fatalf("exit code %d:\n%s", code, x.text())
			}
			x.waitFor(t, tt.want)
			if text := x.text(); tt.noColour != "" && !strings.Contains(text, "Kvalid ") && !strings.Contains(text, "KNOISY ") {
				t.Errorf("the summary does not begin in the erased line:\n%q", text)
			}
		})
	}
}
