// Package faults keeps docs/reliability.md consistent with the tests. It lists the faults that can affect the broker,
// its clients and the benchmark, each with the symptom that a user sees and the test that demonstrates it.
//
// The tables in the documentation are generated from this list, and Run checks a test's subtests against the same list,
// so the documentation promises only tested behaviour. Only tests import this package.
package faults

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// A Fault is one failure scenario, such as "datagrams arrive twice".
type Fault struct {
	Name    string // short description; also the name of the subtest
	Seen    string // the behaviour that a user observes
	Package string // directory of the test's package, relative to the module root
	Test    string // name of the test function, which may cover several faults
}

// A Table is a group of related faults, shown as one table in docs/reliability.md. See Tables for the full list.
type Table struct {
	Title  string
	Faults []Fault
}

// Run runs one subtest for each fault that is listed for the calling test in package pkg, in table order. The subtests
// map is keyed by Fault.Name. The test fails if a fault has no subtest, or a subtest has no fault.
func Run(t *testing.T, pkg string, subtests map[string]func(*testing.T)) {
	t.Helper()
	faults := faultsOf(pkg, t.Name())
	for _, f := range faults {
		if subtest := subtests[f.Name]; subtest != nil {
			t.Run(f.Name, subtest)
		} else {
			t.Errorf("internal/faults promises a test of %q: this one has none", f.Name)
		}
	}
	for name := range subtests {
		if !slices.ContainsFunc(faults, func(f Fault) bool { return f.Name == name }) {
			t.Errorf("%q is tested here and has no row in internal/faults", name)
		}
	}
}

// faultsOf returns the faults that a test function covers.
func faultsOf(pkg, test string) []Fault {
	var faults []Fault
	for _, table := range Tables {
		for _, f := range table.Faults {
			if f.Package == pkg && f.Test == test {
				faults = append(faults, f)
			}
		}
	}
	return faults
}

// Markdown renders the tables exactly as they must appear in docs/reliability.md.
func Markdown() string {
	var b strings.Builder
	for _, table := range Tables {
		fmt.Fprintf(&b, "### %s\n\n| fault | what you see | test |\n|---|---|---|\n", table.Title)
		for _, f := range table.Faults {
			fmt.Fprintf(&b, "| %s | %s | `%s` in `%s/` |\n", escape(f.Name), escape(f.Seen), f.Test, f.Package)
		}
		b.WriteString("\n")
	}
	return b.String()
}

// escape escapes the pipe characters in s, which would otherwise end a Markdown table cell.
func escape(s string) string { return strings.ReplaceAll(s, "|", `\|`) }
