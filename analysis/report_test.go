package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"felix/analysis/internal/report"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// reportOn writes the report of a command and returns its path and its text.
func reportOn(t *testing.T, args ...string) (path, text string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "report.html")
	var stdout, stderr bytes.Buffer
	if code := run(append([]string{"report", "--out", path}, args...), &stdout, &stderr); code != exitOK {
		t.Fatalf("exit code %d: %s", code, &stderr)
	}
	if stdout.String() != path+"\n" {
		t.Errorf("stdout %q, want the path", &stdout)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if len(b) > report.MaxBytes {
		t.Errorf("%d bytes, want at most %d", len(b), report.MaxBytes)
	}
	return path, string(b)
}

var tags = regexp.MustCompile(`<[^>]*>`)

// The page begins with the result and says whether it may be believed.
func TestReport(t *testing.T) {
	root := filepath.Join(t.TempDir(), "results")
	writeCompared(t, root)
	id := func(day int) string { return comparedSession{day: day}.id() }
	// A session of latencydemo --against has arms, but no gate.
	gates, err := filepath.Glob(filepath.Join(root, "*", "ab.json"))
	if err != nil || len(gates) != 1 || os.Remove(gates[0]) != nil {
		t.Fatalf("gates %q, %v", gates, err)
	}
	for _, tt := range []struct {
		name     string
		sessions []string
		verdict  string // a regular expression
		has      []string
	}{
		{"one session", []string{id(1)}, `^Latency \S+ µs to \S+ µs; delivered .* MB/s`, []string{
			"All 4 cells may be quoted.", "highest rate, ", "Every trial", "95 % interval ", "payload=4096 batch=1", "a0941600f3a1",
		}},
		{"two sessions", []string{id(1), id(2)}, `^Against \S+, \S+ is worse in \d and better in \d of \d figures$`, []string{
			"the machine may have changed", "median latency, ", "% lower",
		}},
		{"arms without a gate", []string{id(6)}, `^head is worse than base in \d of \d figures$`, []string{"Trials of one pair are compared."}},
		{"nothing valid", []string{id(8)}, `^No trial is valid$`, []string{"4 of 4 cells may not be quoted: invalid trials"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, text := reportOn(t, append([]string{"--results", root}, tt.sessions...)...)
			_, rest, _ := strings.Cut(text, "<h1")
			_, rest, _ = strings.Cut(rest, ">")
			verdict, _, _ := strings.Cut(rest, "</h1>")
			if !regexp.MustCompile(tt.verdict).MatchString(verdict) {
				t.Errorf("verdict %q, want %s", verdict, tt.verdict)
			}
			text = tags.ReplaceAllString(text, "")
			for _, want := range tt.has {
				if !strings.Contains(text, want) {
					t.Errorf("the page does not say %q", want)
				}
			}
		})
	}
}

// The page of an A/B must say what the gate decided.
func TestReportHasTheVerdict(t *testing.T) {
	for want, worse := range map[string]float64{"No regression": 0, "Head is worse": 1} {
		root := filepath.Join(t.TempDir(), "results")
		s := writePairs(t, root, worse, nil)
		if _, text := reportOn(t, "--results", root, s.SessionID); !strings.Contains(text, want) {
			t.Errorf("head slower by %v: the page does not say %q", worse, want)
		}
	}
}

// The newest session is the default, and its directory gets the page.
func TestReportOfTheNewest(t *testing.T) {
	root := filepath.Join(t.TempDir(), "results")
	writeCompared(t, root)
	var stdout, stderr bytes.Buffer
	if code := run([]string{"report", "--results", root}, &stdout, &stderr); code != exitOK {
		t.Fatalf("exit code %d: %s", code, &stderr)
	}
	path := strings.TrimSpace(stdout.String())
	if !strings.Contains(path, "20261209") || filepath.Base(path) != "report.html" {
		t.Errorf("wrote %s", path)
	}
	if _, err := os.Stat(path); err != nil {
		t.Error(err)
	}
	for _, args := range [][]string{{"nope"}, {"--results", t.TempDir()}, {"--nope"}} {
		if code := run(append([]string{"report"}, args...), &stdout, &stderr); code != exitError {
			t.Errorf("%q: exit code %d, want %d", args, code, exitError)
		}
	}
}

// The report once looked for settings in the first 24 cells only, and then said that all were at their defaults.
func TestReportHasTheSettingsOfEveryCell(t *testing.T) {
	const cellCount = 25
	rng := rand.New(rand.NewPCG(1, 1))
	s := &runrecord.Session{
		SessionID: sampleID(1, 1), Kind: runrecord.SessionKindGrid, StartedAt: time.Date(2026, 11, 30, 9, 0, 0, 0, time.UTC),
		Grid: &runrecord.SessionGrid{Name: "sizes"},
	}
	var records []*runrecord.Record
	for i := range cellCount {
		r := sample{
			workload: workload.Case{Payload: 100 + i}, session: s.SessionID, id: sampleID(1, i+2), trial: 1, order: i + 1,
			build: sampleBuild(sampleTree, false), speed: 1, messages: 100,
		}.record(rng)
		records = append(records, r)
		s.Grid.Cells = append(s.Grid.Cells, runrecord.SessionCell{Name: fmt.Sprint("payload=", 100+i), Key: r.Case.Key})
	}
	records[cellCount-1].Config.Broker["log_capacity"] = runrecord.Setting{Value: 7, From: "flag"}
	if _, text := reportOn(t, writeSession(t, t.TempDir(), s, records)); !strings.Contains(text, "broker.log_capacity=7") {
		t.Error("the page does not name the setting of the last cell")
	}
}
