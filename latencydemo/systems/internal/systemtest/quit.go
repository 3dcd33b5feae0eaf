package systemtest

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/role"
)

// Store is a running server without TLS that keeps what its clients create.
type Store struct {
	System   workload.System
	URL      string
	Existing string                    // for --stream
	List     func(*testing.T) []string // the names of all that it keeps
	Freeze   func() (thaw func())      // keeps it from answering
	Skips    func(*workload.Case) bool // reports whether a run is left out; may be nil

	// DeleteUnproven is nil unless only the server's answer proves that a run has created something under a name of the user's.
	// Without that answer the removal must spare it, and say so. The function checks that it was never used, and deletes it.
	DeleteUnproven func(t *testing.T, name string)
}

// Freezing returns a Store.Freeze for a process.
func Freezing(t *testing.T, pid int) func() (thaw func()) {
	signal := func(s syscall.Signal) {
		if pid <= 0 || syscall.Kill(pid, s) != nil {
			t.Errorf("the server, process %d, did not get the signal %v", pid, s)
		}
	}
	return func() func() {
		signal(syscall.SIGSTOP)
		return func() { signal(syscall.SIGCONT) }
	}
}

// QuitEveryRun is Quit for every kind of run. Unless the machine is busy, its moments fall into each phase.
func (s Store) QuitEveryRun(t *testing.T) {
	const phase = 700 * time.Millisecond
	for i, r := range runsOf(t, s.System) {
		if s.Skips != nil && s.Skips(&r.c) {
			continue
		}
		r.c.SystemSet = map[string]string{"tls": "off"}
		if r.c.Backlog > 0 {
			r.c.Backlog = 100e6
		}
		c, err := r.c.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		args := append(c.Args(), "--warmup", phase.String(), "--allow-undersized")
		if r.total > 0 || r.duration > 0 { // the others have a length of their own
			args = append(args, "--duration", phase.String())
		}
		if r.onlyCheck {
			args = []string{"--check"}
		}
		for j, after := range []time.Duration{0, phase / 2, phase * 3 / 2, 2 * phase} {
			stream := [][]string{nil, {"--stream", s.Existing}, {"--stream", "missing"}}[(i+j)%3]
			t.Run(fmt.Sprint(r.name, " after ", after, stream), func(t *testing.T) {
				s.Quit(t, after, "latencydemo", slices.Concat(args, stream)...).Remove(t)
			})
		}
	}
	t.Run("matrix", s.QuitMatrix)
}

// Fill has the flags of a run that stores messages slowly, and for longer than a test lasts.
var Fill = []string{"--backlog", "100MB", "--fanout", "4", "--rate", "100", "--payload", "256", "--duration", "200ms", "--warmup", "0"}

// QuitMatrix is Quit for a session.
func (s Store) QuitMatrix(t *testing.T) {
	s.Quit(t, time.Second, "matrix", append([]string{"run", "--bin", racetest.Command(t, "latencydemo")}, Fill...)...).Remove(t)
}

// Quitted is a command that was interrupted twice.
type Quitted struct {
	Store
	Stderr  string
	Removal string // the command that it has printed, if any
	home    string
	before  []string
}

// Quit starts a program, freezes the server some time after the run has begun to create something, and interrupts the program
// twice. That must name all that stays on the server.
func (s Store) Quit(t *testing.T, after time.Duration, program string, args ...string) *Quitted {
	const betweenInterrupts = 400 * time.Millisecond // sooner, they count as one
	q := &Quitted{Store: s, home: t.TempDir(), before: s.List(t)}
	args = slices.Concat(args, []string{"--system", s.System.String(), "--broker", s.URL, "--awake", "off", "--allow-unchecked"})
	cmd := q.command(t, racetest.Command(t, program), args...)
	stderr, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{}, 1)
	go func() {
		for lines := bufio.NewScanner(stderr); lines.Scan(); q.Stderr += lines.Text() + "\n" {
			if strings.Contains(lines.Text(), "press Ctrl-C again") {
				time.AfterFunc(betweenInterrupts, func() { _ = cmd.Process.Signal(os.Interrupt) }) // it may have ended
			}
		}
		ended <- struct{}{}
	}()
	if eventually(t, func() bool { return len(ended) > 0 || q.hasList() }); len(ended) == 0 {
		role.Sleep(t.Context(), after)
	}
	thaw := s.Freeze()
	_ = cmd.Process.Signal(os.Interrupt) // likewise
	<-ended
	thaw()
	if _ = cmd.Wait(); cmd.ProcessState.ExitCode() > 1 && !strings.Contains(q.Stderr, "interrupted") {
		t.Fatalf("%v was refused: %s", args, q.Stderr)
	}
	_, told, _ := strings.Cut(q.Stderr, "may be left on the server:\n")
	names, how, _ := strings.Cut(told, "to remove it")
	if lines := strings.Split(how, "\n"); len(lines) > 1 {
		q.Removal = lines[1]
	}
	t.Logf("left %q", q.wantOnly(t, strings.Fields(names)))
	return q
}

func (q *Quitted) hasList() bool { return len(q.lists()) > 0 }

func (q *Quitted) lists() []os.DirEntry {
	for _, cache := range []string{".", "Library/Caches"} {
		if lists, _ := os.ReadDir(filepath.Join(q.home, cache, "felix-bench", "remains")); len(lists) > 0 {
			return lists
		}
	}
	return nil
}

func (q *Quitted) command(t *testing.T, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = q.home
	cmd.Env = append(os.Environ(), "HOME="+q.home, "XDG_CACHE_HOME="+q.home, "TMPDIR="+q.home, racetest.OwnLock(q.home),
		"PATH="+racetest.Commands(t)+":"+os.Getenv("PATH"))
	return cmd
}

// Shell runs a command as the same user, and returns its output. It must succeed.
func (q *Quitted) Shell(t *testing.T, command string) string {
	t.Helper()
	out, err := q.command(t, "sh", "-c", command).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return string(out)
}

var unproven = regexp.MustCompile(`(\S+) stays on the server: nothing shows`)

// Remove runs q.Removal, after which the server must be as it was.
func (q *Quitted) Remove(t *testing.T) {
	t.Helper()
	said := q.Shell(t, q.Removal)
	if q.DeleteUnproven != nil {
		for _, spared := range unproven.FindAllStringSubmatch(said, -1) {
			q.DeleteUnproven(t, spared[1])
		}
	}
	if q.wantOnly(t, nil); q.Removal != "" && q.hasList() {
		t.Error("the list of remains is still there")
	}
}

// wantOnly waits until the server has all that it had, and beyond that only what the patterns match, which it returns.
func (q *Quitted) wantOnly(t *testing.T, patterns []string) (added []string) {
	t.Helper()
	unnamed := func(name string) bool {
		return !slices.ContainsFunc(patterns, func(pattern string) bool { ok, _ := path.Match(pattern, name); return ok })
	}
	if !eventually(t, func() bool {
		all := q.List(t)
		added = slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(q.before, name) })
		return len(all)-len(added) == len(q.before) && !slices.ContainsFunc(added, unnamed)
	}) {
		t.Fatalf("the server has %q, and had %q; stderr:\n%s", q.List(t), q.before, q.Stderr)
	}
	return added
}

func eventually(t *testing.T, holds func() bool) bool {
	for began := time.Now(); time.Since(began) < time.Minute; role.Sleep(t.Context(), role.PollEvery) {
		if holds() {
			return true
		}
	}
	return false
}
