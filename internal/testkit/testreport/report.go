package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"felix/internal/testkit/racetest"
)

// event is a line of go test -json, which "go doc test2json" describes.
type event struct {
	Action, Package, Test, Output, Key, Value string
}

// A running test has not ended yet. One without a name stands for its package.
type running struct {
	pkg, name string
	output    []string
	skip      string // the value of racetest.SkipAttr
}

// A gap is the tests that were skipped for one reason.
type gap struct {
	kind   string // "skipped", or the value of racetest.SkipAttr
	reason string
	tests  []string // each with its package and a space before it
}

// unexpectedTests returns the names of the test functions that were skipped in whole or in part, and should not have been.
func unexpectedTests(gaps []gap) (names []string) {
	for _, g := range gaps {
		if g.kind == racetest.SkipExpected {
			continue
		}
		for _, test := range g.tests {
			_, name, _ := strings.Cut(test, " ")
			function, _, _ := strings.Cut(name, "/")
			names = append(names, function)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (g gap) String() string {
	tests := g.tests[0]
	if more := len(g.tests) - 1; more > 0 {
		tests += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("%s %s: %s", g.kind, tests, g.reason)
}

type reporter struct {
	out     io.Writer
	verbose bool
	running []*running
	gaps    []gap
}

// report prints the events of in as text, and returns what was not tested. Lines that are no events stay as they are.
func report(in io.Reader, out io.Writer, verbose bool) ([]gap, error) {
	r := reporter{out: out, verbose: verbose}
	lines := bufio.NewReader(in)
	for {
		line, err := lines.ReadBytes('\n')
		if e := (event{}); json.Unmarshal(line, &e) == nil && e.Action != "" {
			r.take(e)
		} else {
			fmt.Fprintf(out, "%s", line)
		}
		if err != nil {
			r.printUnfinished(func(*running) bool { return true }) // go test was interrupted
			if errors.Is(err, io.EOF) {
				err = nil
			}
			return r.gaps, err
		}
	}
}

// framing matches the lines with which a verbose test says that it begins, waits or goes on.
var framing = regexp.MustCompile(`^=== (RUN|PAUSE|CONT|NAME|ATTR) `)

func (r *reporter) take(e event) {
	if r.verbose || e.Action == "build-output" {
		fmt.Fprint(r.out, e.Output)
	}
	switch e.Action {
	case "output":
		if !framing.MatchString(e.Output) {
			t := r.find(e)
			t.output = append(t.output, e.Output)
		}
	case "attr":
		if e.Key == racetest.SkipAttr {
			r.find(e).skip = e.Value
		}
	case "pass", "skip", "fail":
		r.end(e)
	}
}

func (r *reporter) find(e event) *running {
	for _, t := range r.running {
		if t.pkg == e.Package && t.name == e.Test {
			return t
		}
	}
	t := &running{pkg: e.Package, name: e.Test}
	r.running = append(r.running, t)
	return t
}

func (r *reporter) end(e event) {
	t := r.find(e)
	r.running = slices.DeleteFunc(r.running, func(other *running) bool { return other == t })
	isPackage := t.name == ""
	switch {
	case e.Action == "fail":
		if isPackage { // a test that crashes or times out has no end of its own
			r.printUnfinished(func(other *running) bool { return other.pkg == t.pkg })
		}
		r.print(t.output)
	case isPackage:
		r.running = slices.DeleteFunc(r.running, func(other *running) bool { return other.pkg == t.pkg })
		r.print(t.output[max(len(t.output)-1, 0):]) // the line with "ok"
	case e.Action == "skip" && t.skip != racetest.SkipElsewhere:
		r.addGap(t)
	}
}

func (r *reporter) printUnfinished(wanted func(*running) bool) {
	for _, t := range r.running {
		if wanted(t) {
			r.print(t.output)
		}
	}
	r.running = slices.DeleteFunc(r.running, wanted)
}

func (r *reporter) print(output []string) {
	if !r.verbose {
		fmt.Fprint(r.out, strings.Join(output, ""))
	}
}

// logged matches the first line of a message of a test, also of one that it has run as a child.
var logged = regexp.MustCompile(`^ +\S+\.go:\d+: (.+)`)

// scriptLog is the first line of the log that testscript prints after the reason for a skip.
const scriptLog = "WORK=$WORK"

func (r *reporter) addGap(t *running) {
	g := gap{kind: cmp.Or(t.skip, "skipped"), reason: "it gives no reason"}
	for _, line := range t.output {
		if m := logged.FindStringSubmatch(line); m != nil && m[1] != scriptLog {
			g.reason = m[1]
		}
	}
	i := slices.IndexFunc(r.gaps, func(other gap) bool { return other.kind == g.kind && other.reason == g.reason })
	if i < 0 {
		i, r.gaps = len(r.gaps), append(r.gaps, g)
	}
	r.gaps[i].tests = append(r.gaps[i].tests, t.pkg+" "+t.name)
}
