package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

var wordsOfVersions = regexp.MustCompile(`(?i)\b(head|base|regression|unset)\b`)

// printed runs a command, and returns its stdout with single spaces between the words.
func printed(t *testing.T, code int, args ...string) (stdout, stderr string) {
	t.Helper()
	var out, errs strings.Builder
	if got := run(args, &out, &errs); got != code {
		t.Fatalf("%q: exit code %d, want %d:\n%s%s", args, got, code, &out, &errs)
	}
	return strings.Join(strings.Fields(out.String()), " "), errs.String()
}

// The manual quotes 2.65 from this session. Its report once called that "too few trials to tell", under "Head is worse".
func TestReportOfTheMap(t *testing.T) {
	_, page := reportOn(t, "../results/reference/map")
	_, page, _ = strings.Cut(page, "<main>")
	page, _, _ = strings.Cut(page, `<section id="how">`) // the command there has --base-set
	text := tags.ReplaceAllString(page, "\n")
	for _, want := range []string{"felix against nats: ", "delivered is 165 % higher [", "delivered is 53.0 % lower"} {
		if !strings.Contains(text, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if found := wordsOfVersions.FindStringIndex(text); found != nil {
		t.Errorf("the page speaks of versions: %s", text[max(0, found[0]-100):found[1]])
	}
	// The pairs are too few for the explanation's test of a latency.
	if regexp.MustCompile(`too few trials to tell.*delivered`).MatchString(text) {
		t.Error("the page doubts what its chart and the manual state")
	}
	if strings.Index(page, `data-kind="comparison"`) > strings.Index(page, `<section id="said">`) {
		t.Error("the page does not lead with the chart")
	}
}

func systemsSession(day, trials int, cases ...workload.Case) comparedSession {
	s := comparedSession{day: day, trials: trials, cases: cases, build: buildOf("a", false)}
	for _, c := range cases {
		s.names = append(s.names, "payload=256 system="+c.System.String())
	}
	s.speed = func(cell, _ int) float64 {
		if cases[cell].System == workload.SystemRedis {
			return 2
		}
		return 1
	}
	return s
}

// A gate can fail after five pairs, which the title of the chart calls too few.
func TestChartLeadsOnlyWithEnoughPairs(t *testing.T) {
	for pairs, want := range map[int]bool{5: false, 12: true} {
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS("testdata/twelve-pairs")); err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(dir, "records.jsonl")
		all, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var kept []byte
		for line := range bytes.Lines(all) {
			if r, err := runrecord.Parse(line); err == nil && *r.Pair <= pairs {
				kept = append(kept, line...)
			}
		}
		if err := os.WriteFile(file, kept, 0o644); err != nil {
			t.Fatal(err)
		}
		_, page := reportOn(t, dir)
		top, _, _ := strings.Cut(page, `<section id="said">`)
		if got := strings.Contains(top, `data-kind="comparison"`); got != want {
			t.Errorf("%d pairs: the chart leads: %t, want %t", pairs, got, want)
		}
	}
}

func TestSessionsOfTwoSystems(t *testing.T) {
	root := filepath.Join(t.TempDir(), "results")
	nats := systemsSession(1, 6, workload.Case{System: workload.SystemNATS, Payload: 256}).write(t, root)
	running := workload.Case{System: workload.SystemRedis, Payload: 256, Topology: workload.TopologyExternal}
	redis := systemsSession(2, 6, running).write(t, root)
	text, _ := printed(t, exitOK, "compare", nats, redis)
	for _, want := range []string{"redis is better than nats", "nats -> redis", "topology=processes -> topology=external", "matrix rank nats redis"} {
		if !strings.Contains(text, want) || wordsOfVersions.MatchString(text) {
			t.Errorf("want %q, and no word about versions, in:\n%s", want, text)
		}
	}

	running.Fanout = 3
	_, stderr := printed(t, exitError, "compare", nats, systemsSession(3, 6, running).write(t, root))
	if !strings.Contains(stderr, "no case in common") || !strings.Contains(stderr, "matrix rank nats redis") {
		t.Errorf("another workload is not refused with the way to a ranking:\n%s", stderr)
	}
}

// Five trials are too few for a paired interval, but the user must still learn the order, and how to be sure of it.
func TestOrderOfSystems(t *testing.T) {
	dir := systemsSession(1, 5, workload.Case{System: workload.SystemNATS, Payload: 256}, workload.Case{System: workload.SystemRedis, Payload: 256}).
		write(t, filepath.Join(t.TempDir(), "results"))
	text, _ := printed(t, exitOK, "compare", dir, "--by", "system")
	_, page := reportOn(t, dir)
	_, headline, _ := strings.Cut(page, "<h1")
	headline, _, _ = strings.Cut(headline, "</header>")
	order := regexp.MustCompile(`(?s)p50, the best median first: redis [\d.]+ .s \(n=5\), nats [\d.]+ .s \(n=5\).*matrix rank (nats redis|redis nats)`)
	for _, got := range []string{text, headline} {
		if !order.MatchString(got) {
			t.Errorf("want %s in:\n%s", order, got)
		}
	}
}

// With a dropped pair, the comparison once gave the medians of all trials, and the verdict those of the pairs.
func TestMediansOfPairs(t *testing.T) {
	s := systemsSession(1, 7, workload.Case{System: workload.SystemNATS, Payload: 256}, workload.Case{System: workload.SystemRedis, Payload: 256})
	s.edit = func(r *runrecord.Record, cell, trial int) {
		r.Latency.EndToEnd.P50Ns, r.Valid = ptr(int64(trial)*100_000), cell == 0 || trial < 7
	}
	text, _ := printed(t, exitOK, "compare", "-v", s.write(t, filepath.Join(t.TempDir(), "results")), "--by", "system")
	if want := "p50 350.0 -> 350.0 us"; !strings.Contains(text, want) {
		t.Errorf("want %q in:\n%s", want, text)
	}
}

func TestOneNameForADefault(t *testing.T) {
	s := systemsSession(1, 6, workload.Case{Payload: 256}, workload.Case{Payload: 256})
	s.edit = func(r *runrecord.Record, cell, _ int) {
		if r.Env = nil; cell == 1 {
			r.Env = map[string]string{"GOGC": "200"}
		}
	}
	dir := s.write(t, filepath.Join(t.TempDir(), "results"))
	for _, against := range []string{"default", "unset"} { // scripts may use the latter
		text, _ := printed(t, exitOK, "compare", dir, "--by", "GOGC", "--against", against)
		if !strings.Contains(text, "GOGC=default") || !strings.Contains(text, "GOGC default -> 200") || strings.Contains(text, "unset") {
			t.Errorf("--against %s: want only the name default in:\n%s", against, text)
		}
	}
}
