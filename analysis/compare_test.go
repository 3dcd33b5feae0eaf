package main

import (
	"bytes"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/display"
)

// No output once told that a server had been upgraded between two sessions.
func TestChangeOfVersionIsNamed(t *testing.T) {
	t.Chdir(t.TempDir())
	old := &runrecord.Versions{Server: ptr("srv 1"), Client: ptr("lib 1")}
	for i, versions := range []*runrecord.Versions{
		nil, // written before versions were recorded
		old,
		{Client: ptr("lib 1")}, // the server did not tell
		{Server: ptr("srv 2"), Client: ptr("lib 1")},
		{Server: ptr("srv 2"), Client: ptr("lib 2")},
	} {
		comparedSession{
			day: i + 1, trials: 3, build: buildOf("a", false), speed: usual,
			cases: []workload.Case{{System: workload.SystemNATS, Payload: 256}}, names: []string{"system=nats"},
			edit: func(r *runrecord.Record, _, trial int) {
				if trial > 1 { // a trial without versions must not become a cell of its own
					r.Versions = versions
				}
			},
		}.write(t, "results")
	}
	comparedSession{
		day: 6, trials: 3, build: buildOf("a", false), speed: usual,
		cases: []workload.Case{{System: workload.SystemNATS}, {System: workload.SystemRedis}}, names: []string{"system=nats", "system=redis"},
		edit: func(r *runrecord.Record, _, _ int) {
			r.Versions = &runrecord.Versions{Server: ptr(r.Case.System.String())}
		},
	}.write(t, "systems")

	const server, client = "server differs: srv 1 -> srv 2", "client library differs: lib 1 -> lib 2"
	for _, tt := range []struct {
		command string
		changes int // how often stdout says "differs:"
		want    []string
	}{
		{"compare -v eeee0002 eeee0004", 1, []string{server, "n=3 valid of 3 trials", " 3/3 "}},
		{"compare eeee0002 eeee0005 --format md", 2, []string{server, client}},
		{"compare eeee0004 eeee0005 --format json", 1, []string{"client library differs: lib 1"}},
		{"compare eeee0001 eeee0002", 0, nil},
		{"compare eeee0003 eeee0004", 0, nil},
		{"compare --results systems --by system --unequal", 0, nil},
		{"history", 2, []string{"2026-12-04 09:00 " + server + "\nversion    2026-12-05 09:00 " + client}},
		{"history --format md", 2, []string{"\n- **version** 2026-12-04 09:00 " + server}},
		{"history --format csv", 0, []string{",,,false,", ",srv 1,lib 1,false,", ",,lib 1,false,", ",srv 2,lib 1,true,"}},
		{"history eeee0001 eeee0002 eeee0003", 0, nil},
		{"table --session all", 0, []string{"srv 1", "srv 2", "lib 2"}},
		{"explain eeee0002 eeee0004 --format json", 0, []string{`"base": "srv 1"`}},
		{"report eeee0005 --out -", 0, []string{"srv 2", "lib 2"}},
	} {
		var stdout, stderr bytes.Buffer
		if code := run(strings.Fields(tt.command), &stdout, &stderr); code != exitOK {
			t.Fatalf("%s: exit code %d:\n%s", tt.command, code, &stderr)
		}
		if got := strings.Count(stdout.String(), "differs:"); got != tt.changes {
			t.Errorf("%s names %d changes, want %d:\n%.3000s", tt.command, got, tt.changes, &stdout)
		}
		for _, want := range tt.want {
			if !strings.Contains(stdout.String(), want) {
				t.Errorf("%s lacks %q:\n%.3000s", tt.command, want, &stdout)
			}
		}
	}
}

// The page of three trials once said "no significant difference", and showed the changes as large figures.
func TestTooFewTrialsIsAnAnswer(t *testing.T) {
	t.Chdir(t.TempDir())
	for i, speed := range []float64{1, 4} {
		cases, names := comparedCases()
		comparedSession{
			day: i + 1, cases: cases, names: names, trials: 3, build: buildOf("a", false),
			speed: func(cell, trial int) float64 { return speed * usual(cell, trial) },
		}.write(t, "results")
	}
	for command, needed := range map[string]string{
		"compare eeee0001 eeee0002":             "need 5 valid trials on each side",
		"compare eeee0001 eeee0002 --format md": "need 5 valid trials on each side",
		"compare eeee0001 --by payload":         "need 5 valid pairs",
		"report eeee0001 eeee0002 --out -":      "need 5 valid trials on each side",
		"explain eeee0001 eeee0002":             "needs 5 on each side",
	} {
		var stdout, stderr bytes.Buffer
		if code := run(strings.Fields(command), &stdout, &stderr); code != exitOK {
			t.Fatalf("%s: exit code %d:\n%s", command, code, &stderr)
		}
		got := strings.Join(strings.Fields(stdout.String()), " ")
		if !strings.Contains(got, needed) {
			t.Errorf("%s lacks %q:\n%.3000s", command, needed, got)
		}
		if found := misleading.FindString(got); found != "" {
			t.Errorf("%s says %q", command, found)
		}
	}
}

var misleading = regexp.MustCompile(`not? significant|No difference|equal within|class="figures"|(%|lower|higher) \\?\[[-+\d]`)

// The comparison of the arms of every stored session must fit a terminal.
func TestComparisonsFitTheTerminal(t *testing.T) {
	files, err := filepath.Glob("../results/reference/*/" + store.SessionFile)
	if err != nil {
		t.Fatal(err)
	}
	shown := 0
	for _, file := range files {
		var stdout, stderr bytes.Buffer
		if run([]string{"compare", "-v", filepath.Dir(file), "--by", "arm", "--unequal"}, &stdout, &stderr) == exitOK {
			shown++
		}
		for line := range strings.Lines(stdout.String()) {
			if utf8.RuneCountInString(line) > display.Columns+1 {
				t.Errorf("%s: too wide: %s", file, line)
			}
		}
	}
	if shown < 3 {
		t.Errorf("only %d of %d sessions were compared", shown, len(files))
	}
}
