// Package pairwise_test crosses the kinds of run, the shapes of the load and the commands, with the real programs and a sound server.
// Each combination must give its result, or be refused before anything runs, with a hint that works.
package pairwise_test

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"felix/internal/judge/verdict"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
)

func TestEveryKindRunsAndEveryCommandPlansIt(t *testing.T) {
	racetest.Heavy(t)
	single, _ := loads(t)
	cross(t, single, nil, others)

	// What a busy machine could spoil is left to the other tests: overloading the server, and demanding every figure.
	brief := oneRun
	brief.result = gateFindsNone(verdict.CodeUnusable)
	cross(t, slices.DeleteFunc(single, func(f flags) bool { return f["ramp"] != "" }), []command{brief}, nil)
}

func TestEveryKindInEveryCommand(t *testing.T) {
	racetest.Only(t, racetest.Sessions)
	t.Parallel()
	single, _ := loads(t)
	cross(t, single, append([]command{oneRun}, others...), nil)
}

func TestEveryTwoKindsTogether(t *testing.T) {
	racetest.Only(t, racetest.Sessions)
	t.Parallel()
	_, paired := loads(t)
	cross(t, paired, []command{oneRun}, others)
}

// underWay limits the commands of all tests. Trials mostly sleep, so t.Parallel would allow too few at once.
var underWay = make(chan struct{}, 6)

// cross has each command plan each load. The measuring ones also run what they accept.
func cross(t *testing.T, loads []flags, measuring, planning []command) {
	var running sync.WaitGroup
	defer running.Wait()
	for _, load := range loads {
		for i, c := range slices.Concat(measuring, planning) {
			f := sized(t, load).with(c.flags)
			maps.DeleteFunc(f, func(_, value string) bool { return value == "" })
			underWay <- struct{}{}
			running.Go(func() {
				defer func() { <-underWay }()
				t.Run(c.name+" "+load.String(), func(t *testing.T) {
					if c.accepts(t, f) && i < len(measuring) {
						c.measure(t, f)
					}
				})
			})
		}
	}
}

// ofSpeed has the findings that a tiny trial on a busy machine may have with any server.
var ofSpeed = []finding.Code{
	finding.CodeBufferAbsorbed, finding.CodeRateNotAchieved, finding.CodeRateNotSustained, finding.CodeBacklogTooSmall,
	finding.CodeRampLate, finding.CodeRampTooShort,
	finding.CodeGeneratorBound, finding.CodeCrowdLate, finding.CodeBusyMachine, finding.CodeSuspended,
}

// machine is shared by all first tries. A second try has it alone.
var machine sync.RWMutex

// measure wants the result of the command. If slow trials may have spoilt it twice, the row is skipped, which .ci/run lists.
func (c command) measure(t *testing.T, f flags) {
	var excuse string
	var missing error
	for _, turn := range []sync.Locker{machine.RLocker(), &machine} {
		func() {
			turn.Lock()
			defer turn.Unlock()
			excuse, missing = c.try(t, f)
		}()
		if missing == nil {
			return
		}
		if excuse == "" {
			t.Fatal(missing)
		}
	}
	racetest.Disturbed(t, fmt.Sprintf("a trial was too slow or too short (%s): %v", excuse, missing))
}

// try runs the command and its readers. Only their speed may make trials invalid, and only that excuses a missing result.
func (c command) try(t *testing.T, f flags) (excuse string, missing error) {
	dir := t.TempDir()
	a := call(t, dir, c.words, append(f.args(), "--session=s")...)
	s, err := store.ReadSession(filepath.Join(dir, "s"))
	if err != nil {
		t.Fatalf("%v after %v", err, a)
	}
	records, err := store.NewSessionReader(t.Errorf).All(s, store.RecordsFile)
	if err != nil || len(records) == 0 {
		t.Fatalf("no records (%v) after %v", err, a)
	}
	for _, r := range records {
		for _, m := range append(r.Case.ComparedMetrics(), runrecord.AckP50) {
			if share := m.Obscured(r); share != nil {
				excuse = share.String()
			}
		}
		for _, reason := range r.AllFindings().Reasons() {
			if excuse = reason.Text; !slices.Contains(ofSpeed, reason.Code) {
				t.Fatalf("%v: %s\n%v", reason.Code, reason.Text, a)
			}
		}
	}
	if a.code != 0 && !slices.Contains(c.codes, a.code) {
		missing = errors.New("wrong exit code")
	} else if a.code != 0 && strings.Contains(a.stderr, ": hint: ") {
		missing = errors.New("refused after it had begun")
	} else if c.result != nil {
		missing = c.result(s, records)
	}
	for _, reader := range c.readers {
		if read := call(t, dir, reader); read.code != 0 {
			missing = errors.Join(missing, errors.New(read.String()))
		}
	}
	if missing != nil {
		missing = fmt.Errorf("%w\nafter %v", missing, a)
	}
	return excuse, missing
}
