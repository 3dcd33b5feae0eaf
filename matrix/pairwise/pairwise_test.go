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
	"felix/internal/testkit/calm"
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

// machine is shared by all first tries. A later try has it alone.
var machine sync.RWMutex

// measure wants the result of the command. Only a trial that a busy machine has made slow earns it another try.
func (c command) measure(t *testing.T, f flags) {
	turn := machine.RLocker()
	calm.Check(t, func() ([]*runrecord.Record, error) {
		turn.Lock()
		defer turn.Unlock()
		turn = &machine
		return c.try(t, f)
	})
}

// try runs the command and its readers, whose failure nothing excuses. It returns the trials that were slow, and what is missing in the result.
func (c command) try(t *testing.T, f flags) (slow []*runrecord.Record, missing error) {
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
		if wrong := calm.Reasons(r); slices.ContainsFunc(wrong, func(f finding.Finding) bool { return !c.overloads || !calm.OfSpeed(f) }) {
			t.Fatalf("%q\n%v", wrong, a)
		}
		obscured := func(m runrecord.Metric) bool { return m.Obscured(r) != nil }
		if !r.Valid || slices.ContainsFunc(append(r.Case.ComparedMetrics(), runrecord.AckP50), obscured) {
			slow = append(slow, r)
		}
	}
	if a.code != 0 && !slices.Contains(c.codes, a.code) {
		missing = errors.New("wrong exit code")
	} else if a.code != 0 && strings.Contains(a.stderr, ": hint: ") {
		missing = errors.New("refused after it had begun")
	} else if c.result != nil {
		missing = c.result(s, records)
	}
	readers := c.readers
	if !slices.ContainsFunc(records, func(r *runrecord.Record) bool { return !r.Valid }) {
		readers = slices.Concat(readers, c.ofValid)
	}
	for _, reader := range readers {
		if read := call(t, dir, reader); read.code != 0 {
			t.Errorf("%v\nafter %v", read, a)
		}
	}
	if missing != nil {
		missing = fmt.Errorf("%w\nafter %v", missing, a)
	}
	return slow, missing
}
