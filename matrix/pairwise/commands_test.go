package pairwise_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
)

// command is a way to measure a load.
type command struct {
	name    string
	words   string                                          // the program and its arguments
	flags   flags                                           // an empty value takes the flag away
	codes   []int                                           // the exit codes other than 0 that chance or a short budget may cause
	result  func(*store.Session, []*runrecord.Record) error // says what is missing in a session of valid trials; may be nil
	readers []string                                        // the commands that read its session, which lies in the directory s

	ofValid   []string // more readers, which refuse a case without a valid trial
	overloads bool     // it makes trials fall behind on purpose
}

const generous = "p50 < 1m"

var (
	ofMatrix = flags{"cooldown": "0", "no-report": "true"}
	ofAny    = []string{"analysis table s", "analysis report s --out page.html"}

	oneRun = command{
		name: "latencydemo", words: "latencydemo", result: gateFindsNone(verdict.CodeUnusable, verdict.CodeNotJudged),
		readers: append([]string{"analysis explain s"}, ofAny...),
	}
	others = []command{
		{name: "trials", words: "latencydemo", flags: flags{"trials": "2", "limit": generous}, readers: ofAny},
		{name: "against", words: "latencydemo", flags: flags{"system": "felix", "against": "relay", "pairs": "1"}, readers: ofAny},
		{name: "against an echo", words: "latencydemo", flags: flags{"system": "felix", "against": "echo-relay", "pairs": "1"}},
		{name: "capacity", words: "latencydemo capacity", flags: flags{"limit": generous, "budget": "3s"}, codes: []int{1}, result: hasCapacity, readers: ofAny, overloads: true},
		{
			name: "run", words: "matrix run", flags: ofMatrix.with(flags{"trials": "1", "set": "payload=64,256"}),
			readers: append([]string{
				"analysis history s", "analysis charts s --format svg", "analysis aggregate s --runs - --cells cells.csv", "matrix sessions show s",
			}, ofAny...),
			ofValid: []string{"analysis compare s --by payload", "analysis export s --hgrm hgrm --bench -"},
		},
		{
			name: "ab", words: "matrix ab", flags: ofMatrix.with(flags{"head-set": "env.SIDE=head", "looks": "8", "no-explain": "true"}),
			codes: []int{1, 3}, result: hasVerdict, readers: append([]string{"analysis explain s"}, ofAny...),
		},
		{name: "canary", words: "matrix aa", flags: ofMatrix.with(flags{"canary": "20%", "looks": "8"}), codes: []int{1, 3}},
		{name: "rank", words: "matrix rank a=jetstream b=jetstream", flags: ofMatrix.with(flags{"system": "", "trials": "6"}), readers: ofAny},
	}
)

// notCrossed says why a command has no row.
var notCrossed = map[string]string{
	"latencydemo probe":     "--against runs it",
	"latencydemo cluster":   "it needs several machines",
	"latencydemo calibrate": "it has loads of its own",
	"matrix sweep":          "it builds commits, and measures them as matrix ab does",
	"matrix bisect":         "it builds commits, and measures them as matrix ab does",
	"matrix reproduce":      "it needs a claim",
	"analysis claim":        "it wants trials of a quiet machine",
	"analysis claims":       "it reads pages",
	"analysis cpu":          "it reads profiles",
	"analysis gate":         "hasVerdict judges the stored records as it does",
}

func TestEveryCommandHasARow(t *testing.T) {
	racetest.Heavy(t)
	var rows []string
	for _, c := range append([]command{oneRun}, others...) {
		rows = slices.Concat(rows, []string{c.words}, c.readers, c.ofValid)
	}
	for _, program := range []string{"latencydemo", "matrix", "analysis"} {
		help := call(t, t.TempDir(), program, "--help-all")
		listed := regexp.MustCompile(`(?m)^  (`+program+` ([a-z]+))`).FindAllStringSubmatch(help.stdout, -1)
		if len(listed) == 0 {
			t.Errorf("no commands in %v", help)
		}
		for _, match := range listed {
			name := match[1]
			hasRow := slices.ContainsFunc(rows, func(row string) bool { return strings.HasPrefix(row+" ", name+" ") })
			if !hasRow && notCrossed[name] == "" && match[2] != "completion" {
				t.Errorf("%s needs a row in others, or a reason in notCrossed", name)
			}
		}
	}
}

// answer is what a call of a program has given.
type answer struct {
	line           string
	code           int
	stdout, stderr string
}

func (a answer) String() string {
	return fmt.Sprintf("%s: exit code %d\n%s%s", a.line, a.code, a.stderr, a.stdout)
}

// garbled matches what a figure that does not exist leaves in a text.
var garbled = regexp.MustCompile(`\bNaN\b|[+-]Inf\b|%!|<nil>`)

// goCrash matches what Go prints when a program crashes. Its exit code is then 2, as for a refusal.
var goCrash = regexp.MustCompile(`\bpanic:|\bfatal error:|\bgoroutine \d+ .*\[`)

// crashed reports whether the program, or a child whose words it has passed on, has ended in a way that nothing excuses.
func (a answer) crashed() bool {
	const lastExitCode = 3
	return a.code < 0 || a.code > lastExitCode || goCrash.MatchString(a.stdout+a.stderr)
}

func TestCrashesAreSeen(t *testing.T) {
	for _, tt := range []struct {
		answer
		want bool
	}{
		{answer{code: 2, stderr: "matrix: no valid pair\nmatrix: hint: lower --rate"}, false},
		{answer{code: 3}, false},
		{answer{code: 2, stderr: "panic: runtime error: index out of range"}, true},
		{answer{code: 2, stderr: "fatal error: concurrent map writes"}, true},
		{answer{code: 1, stdout: "goroutine 1 gp=0xc000002380 m=0 mp=0x1 [running]:"}, true},
		{answer{code: -1}, true}, // a signal
	} {
		if diff := cmp.Diff(tt.want, tt.crashed()); diff != "" {
			t.Errorf("%v (-want +got):\n%s", tt.answer, diff)
		}
	}
}

// call runs one of our programs in dir.
func call(t *testing.T, dir, words string, more ...string) answer {
	t.Helper()
	args := append(strings.Fields(words), more...)
	servers := filepath.Dir(servertest.Path(t, "nats-server", "scripts/tool nats-server"))
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), racetest.Command(t, args[0]), args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &stdout, &stderr
	cmd.Env = append(os.Environ(), racetest.OwnLock(dir), "PATH="+racetest.Commands(t)+":"+servers+":"+os.Getenv("PATH"))
	err := cmd.Run()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		t.Fatal(err)
	}
	a := answer{strings.Join(args, " "), cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
	if a.crashed() {
		t.Fatalf("a crash in %v", a)
	}
	if found := garbled.FindString(a.stdout + a.stderr); found != "" {
		t.Errorf("%q in the output of %v", found, a)
	}
	return a
}
