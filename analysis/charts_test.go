package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"felix/internal/machine/host"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
)

// Drawing a session of 500 cells may take 30 s of CPU time, because people wait for the charts at the end of a matrix.
// Only -full judges the time. Without it the test draws a hundred cells, and with -race twenty.
func TestChartsLarge(t *testing.T) {
	racetest.Heavy(t)
	payloads := []int{0, 64, 256, 1024, 4096, 8192, 16384, 65536, 262144, 1048576}
	publisherCounts := []int{1, 2, 4, 8, 16}
	switch {
	case racetest.Enabled:
		payloads, publisherCounts = payloads[2:4], publisherCounts[:1]
	case !*full:
		publisherCounts = publisherCounts[:1]
	}
	var cases []workload.Case
	var names []string
	for _, publishers := range publisherCounts {
		for _, batch := range []int{1, 8} {
			for _, fanout := range []int{1, 2, 4, 8, 10} {
				for _, payload := range payloads {
					cases = append(cases, workload.Case{Payload: payload, Batch: batch, Fanout: fanout, Publishers: publishers})
					names = append(names, fmt.Sprintf("payload=%d batch=%d fanout=%d publishers=%d", payload, batch, fanout, publishers))
				}
			}
		}
	}
	root := filepath.Join(t.TempDir(), "results")
	comparedSession{day: 1, cases: cases, names: names, trials: 5, build: buildOf("a", false), speed: usual}.write(t, root)
	formats := "svg,png"
	if racetest.Enabled {
		formats = "svg" // drawing pixels is 30 times slower with -race
	}
	var stdout, stderr bytes.Buffer
	before := host.ReadUsage().CPUNs()
	if code := run([]string{"charts", "--results", root, "--out", filepath.Join(t.TempDir(), "charts"), "--format", formats}, &stdout, &stderr); code != exitOK {
		t.Fatalf("exit code %d: %s", code, stderr.Bytes())
	}
	took := time.Duration(host.ReadUsage().CPUNs() - before)
	t.Logf("%d cells, %d files: %v of CPU", len(cases), strings.Count(stdout.String(), "\n"), took.Round(time.Millisecond))
	if *full && took > 30*time.Second {
		t.Errorf("%v for %d cells, want less than 30 s of CPU", took, len(cases))
	}
}

// drawn runs a command that draws into a directory. It returns stdout, and the visible text of every SVG by file name.
func drawn(t *testing.T, dir string, args ...string) (stdout string, pictures map[string]string) {
	t.Helper()
	var out, said bytes.Buffer
	if code := run(args, &out, &said); code != exitOK {
		t.Fatalf("%q: exit code %d: %s", args, code, &said)
	}
	files, err := filepath.Glob(filepath.Join(dir, "*.svg"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%q drew nothing: %v\n%s", args, err, &said)
	}
	pictures = map[string]string{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		pictures[filepath.Base(file)] = string(text)
	}
	return out.String(), pictures
}

// A single trial was once drawn with a "95 % interval", which the text did not show. It must be a point. Intervals of a
// few trials cover less than 95 %, and both outputs must mark them.
func TestIntervalsOfFewTrials(t *testing.T) {
	root := filepath.Join(t.TempDir(), "results")
	for i, trials := range []int{1, 3, 6, 6} {
		cases, names := comparedCases()
		comparedSession{day: i + 1, cases: cases, names: names, trials: trials, build: buildOf("a", false), speed: usual}.write(t, root)
	}
	id := func(day int) string { return comparedSession{day: day}.id() }
	const interval, few = "95 % interval", "too few trials for 95 %"
	for _, tt := range []struct {
		name          string
		args          []string
		has, hasNot   string // text that every picture must and must not contain
		text, notText string // the same for stdout
	}{
		{"one trial against six", []string{"compare", id(1), id(3)}, "n=1", interval, "1/6", "["},
		{"six against one", []string{"compare", id(3), id(1)}, "n=1", interval, "6/1", "["},
		{"three against six", []string{"compare", id(2), id(3)}, few, interval, "3/6", "["},
		{"six against six", []string{"compare", "-v", id(3), id(4)}, interval, few, "6/6  unclear", "too few"},
		{"the charts of one trial", []string{"charts", "--format", "svg", "--run", "none", "--session", id(1)}, "n = ", interval, "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "charts")
			to := "--charts"
			if tt.args[0] == "charts" {
				to = "--out"
			}
			stdout, pictures := drawn(t, dir, append(tt.args, "--results", root, to, dir)...)
			for name, picture := range pictures {
				if !strings.Contains(picture, tt.has) || strings.Contains(picture, tt.hasNot) {
					t.Errorf("%s: want %q and no %q in it", name, tt.has, tt.hasNot)
				}
			}
			if !strings.Contains(stdout, tt.text) || tt.notText != "" && strings.Contains(stdout, tt.notText) {
				t.Errorf("want %q and no %q in:\n%s", tt.text, tt.notText, stdout)
			}
		})
	}
}

// The arms of a session are different builds. The picture must name the commit of each.
func TestCommitsOfArms(t *testing.T) {
	root := t.TempDir()
	writeCompared(t, root)
	dir := t.TempDir()
	_, pictures := drawn(t, dir, "compare", comparedSession{day: 6}.id(), "--by", "arm", "--results", root, "--charts", dir)
	for name, picture := range pictures {
		for _, letter := range []string{"a", "e"} {
			if want := "commit " + commitOf(letter)[:12]; !strings.Contains(picture, want) {
				t.Errorf("%s: want %q in it:\n%s", name, want, textOf(picture))
			}
		}
	}
}

// At payload 0, messages have only the bench's time stamp. Their MB/s must not appear, because they would look like the
// slowest case.
func TestStampsHaveNoMegabytes(t *testing.T) {
	root := filepath.Join(t.TempDir(), "results")
	cases := []workload.Case{{Payload: 0, Batch: 64}, {Payload: 256, Batch: 64}, {Payload: 1024, Batch: 64}, {Payload: 4096, Batch: 64}}
	names := []string{"payload=0", "payload=256", "payload=1024", "payload=4096"}
	comparedSession{day: 1, cases: cases, names: names, trials: 2, build: buildOf("a", false), speed: usual}.write(t, root)
	dir := filepath.Join(t.TempDir(), "charts")
	_, pictures := drawn(t, dir, "charts", "--format", "svg", "--run", "none", "--results", root, "--out", dir)
	for name, want := range map[string]struct{ has, hasNot string }{
		"rate.svg":     {">1 KiB<", "msg/s"}, // a label of the x axis
		"messages.svg": {">0 B<", "MB/s"},
		"overview.svg": {"k msg/s  n=2<", ">0 MB/s"},
	} {
		if picture := pictures[name]; !strings.Contains(picture, want.has) || strings.Contains(picture, want.hasNot) {
			t.Errorf("%s: want %q and no %q in it:\n%s", name, want.has, want.hasNot, textOf(picture))
		}
	}
}

var svgText = regexp.MustCompile(`>([^<>\n]+)</text>`)

// textOf returns the text that a reader sees in a picture.
func textOf(svg string) string {
	var lines []string
	for _, m := range svgText.FindAllStringSubmatch(svg, -1) {
		lines = append(lines, m[1])
	}
	return strings.Join(lines, "\n")
}

// An A/B session whose only pair is the first, which does not count, has nothing to compare. But the other sessions are drawn.
func TestSessionWithoutTrialsThatCount(t *testing.T) {
	root := filepath.Join(t.TempDir(), "results")
	arms := []string{"base", "head"}
	empty := comparedSession{day: 1, cases: []workload.Case{{Payload: 4096, Batch: 64}, {Payload: 4096, Batch: 64}}, names: arms, trials: 1, noGrid: true,
		build: buildOf("a", false), speed: usual, edit: func(r *runrecord.Record, cell, _ int) { r.Arm, r.Pair = &arms[cell], new(int) }}
	empty.write(t, root)
	cases, names := comparedCases()
	comparedSession{day: 2, cases: cases, names: names, trials: 2, build: buildOf("a", false), speed: usual}.write(t, root)
	for _, words := range [][]string{{"compare", empty.id(), empty.id()}, {"explain", empty.id(), empty.id()}} {
		var stdout, stderr bytes.Buffer
		if code := run(append(words, "--results", root), &stdout, &stderr); code != exitError || !strings.Contains(stderr.String(), "no trial") {
			t.Errorf("%q: exit code %d\n%s%s", words, code, &stdout, &stderr)
		}
	}
	var stdout, stderr bytes.Buffer
	args := []string{"charts", "--results", root, "--session", "all", "--format", "svg", "--out", filepath.Join(t.TempDir(), "charts")}
	if code := run(args, &stdout, &stderr); code != exitOK {
		t.Errorf("%q: exit code %d\n%s%s", args, code, &stdout, &stderr)
	}
}
