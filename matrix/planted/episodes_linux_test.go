//go:build !race

package planted_test

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/show/explained/episodetext"
	"felix/internal/testkit/racetest"
)

var (
	chosenEpisodes = flag.String("episodes", "", "regular expression: plant these pauses (default: none)")
	builtBench     = flag.String("latencydemo", "", "absolute path of a latencydemo for -episodes (default: build it)")
	builtServer    = flag.String("server", "", "absolute path of a build of testdata/server for -episodes (default: build it)")
)

const (
	episodeTries = 10
	placedWithin = 200 * time.Millisecond

	episodeRun = 3500 * time.Millisecond
	// strikeAfter counts from the start of the process. A strike is put off by up to strikeSpread, so that it does not always
	// meet the same moment of a sample.
	strikeAfter, strikeSpread = 1800 * time.Millisecond, 300 * time.Millisecond
	// A pause counts only if it begins so long after the start of the measurement, and before its end.
	clearOfStart, clearOfEnd = 200 * time.Millisecond, 700 * time.Millisecond
)

// TestEpisodes holds the episodes of real runs to their bars. Of ten runs, nine must place the planted pause within 200 ms and
// name its cause, and at most one may name a wrong cause. Of twenty undisturbed runs, 18 must blame the server for nothing.
func TestEpisodes(t *testing.T) {
	only, err := regexp.Compile(*chosenEpisodes)
	if err != nil {
		t.Fatalf("-episodes: %v", err)
	}
	if *chosenEpisodes == "" {
		racetest.Elsewhere(t, "measures for 8 minutes on a quiet machine: run scripts/task explain:episodes")
	}
	p := &plantation{T: t, dir: t.TempDir()}
	if *builtBench == "" {
		p.build(p.file("latencydemo"), "felix/latencydemo", nil)
	}
	if *builtServer == "" {
		p.buildServer()
	}
	var table strings.Builder
	columns := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	fmt.Fprintln(columns, "planted\tcause\truns\tplaced\tright\tunknown\twrong\toff by at most\tbar")
	n := cmp.Or(*tries, episodeTries)
	for i := range plantedPauses {
		if plant := &plantedPauses[i]; only.MatchString(plant.name) {
			fmt.Fprintln(columns, p.tryPause(plant, n))
		}
	}
	if only.MatchString(undisturbed) {
		fmt.Fprintln(columns, p.tryUndisturbed(2*n))
	}
	if err := columns.Flush(); err != nil {
		t.Fatal(err)
	}
	t.Logf("\n%s", &table)
}

// outcome is what a run says about its planted pauses. Of several, it is the worst.
type outcome int

const (
	rightCause outcome = iota
	unknownCause
	notPlaced
	wrongCause
)

// tryPause returns the row of the table.
func (p *plantation) tryPause(plant *plantedPause, n int) string {
	counts, placed := map[outcome]int{}, 0
	var worstOffset time.Duration
	for try := range n {
		run := p.runWith(plant, try)
		got, offset := run.judge(plant)
		counts[got]++
		if offset <= placedWithin {
			placed, worstOffset = placed+1, max(worstOffset, offset)
		}
		if got != rightCause {
			p.Logf("%s, run %d: %s", plant.name, try+1, run)
		}
	}
	met := counts[rightCause] >= n-n/10 && counts[wrongCause] <= n/10
	return fmt.Sprintf("%s\t%s\t%d\t%d\t%d\t%d\t%d\t%v\t%s", plant.name, plant.cause, n, placed,
		counts[rightCause], counts[unknownCause], counts[wrongCause], worstOffset.Round(time.Millisecond), p.bar(met))
}

const undisturbed = "undisturbed"

// tryUndisturbed returns the row of the table. Felix and the planted server take turns.
func (p *plantation) tryUndisturbed(n int) string {
	blamed := 0
	for try := range n {
		run := p.runWith(&plantedPause{name: undisturbed, args: []func(*pausedRun) []string{plantedServer(""), felix("--rate 500")}[try%2]}, try)
		if slices.ContainsFunc(run.record.Episodes, func(e runrecord.Episode) bool {
			return e.Cause == runrecord.EpisodeServerStopped || e.Cause == runrecord.EpisodeServerBusy
		}) {
			blamed++
			p.Logf("%s, run %d: %s", undisturbed, try+1, run)
		}
	}
	return fmt.Sprintf("%s\tnot the server\t%d\t\t%d\t\t%d\t\t%s", undisturbed, n, n-blamed, blamed, p.bar(blamed <= n/10))
}

func (p *plantation) bar(met bool) string {
	if !met {
		p.Fail()
		return "MISSED"
	}
	return "met"
}

// pausedRun is one run of latencydemo.
type pausedRun struct {
	*plantation
	dir    string
	bench  *os.Process
	record runrecord.Record

	planted []time.Time   // the starts of the pauses
	length  time.Duration // as the server itself has logged it; 0 if it has not
}

// runWith repeats a run whose pause has missed the measurement, as after a slow start.
func (p *plantation) runWith(plant *plantedPause, try int) *pausedRun {
	const attempts = 3
	for attempt := range attempts {
		run := p.runOnce(plant, p.session(fmt.Sprintf("%s %d.%d", plant.name, try+1, attempt+1)))
		run.planted = slices.DeleteFunc(run.planted, func(at time.Time) bool {
			since := at.Sub(run.record.TimeZero)
			return since < clearOfStart || since > episodeRun-clearOfEnd
		})
		if len(run.planted) > 0 || plant.cause == "" {
			return run
		}
	}
	p.Fatalf("%s: the pause has missed the measurement %d times", plant.name, attempts)
	return nil
}

func (p *plantation) runOnce(plant *plantedPause, session string) *pausedRun {
	run := &pausedRun{plantation: p, dir: p.TempDir()}
	args := append(plant.args(run), "--warmup", "100", "--duration", episodeRun.String(),
		"--json", filepath.Join(run.dir, "record.json"), "--session", session)
	cmd := exec.CommandContext(p.Context(), cmp.Or(*builtBench, p.file("latencydemo")), args...)
	var said bytes.Buffer
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), racetest.OwnLock(p.dir)), &said, &said
	if err := cmd.Start(); err != nil {
		p.Fatal(err)
	}
	run.bench = cmd.Process
	var err error
	if plant.strike != nil {
		<-time.After(strikeAfter + rand.N(strikeSpread))
		err = plant.strike(run)
	}
	_ = cmd.Wait() // some pauses make a run invalid
	if stat, statErr := os.Stat(filepath.Join(run.dir, "record.json")); err != nil || statErr != nil || stat.Size() == 0 {
		p.Fatalf("%s: %v\n%s", plant.name, cmp.Or(err, statErr), &said)
	}
	p.readJSON(run.dir, "record.json", &run.record)
	if plant.afterwards != nil {
		if err := plant.afterwards(run); err != nil {
			p.Fatalf("%s: %v\n%s", plant.name, err, &said)
		}
	}
	return run
}

// judge returns the worst outcome of the pauses, and the largest distance between one and the start of an episode.
func (r *pausedRun) judge(plant *plantedPause) (worst outcome, offset time.Duration) {
	for _, at := range r.planted {
		nearest, got := episodeRun, notPlaced
		wrong := false
		for i := range r.record.Episodes {
			e := &r.record.Episodes[i]
			distance := e.Time.Sub(at).Abs()
			covers := e.Time.Before(at) && e.Time.Add(time.Duration(e.DurationNs)).After(at)
			wrong = wrong || (distance <= placedWithin || covers) && e.Cause != plant.cause && e.Cause != runrecord.EpisodeUnknown
			if nearest = min(nearest, distance); distance > placedWithin {
				continue
			}
			if e.Cause == runrecord.EpisodeUnknown {
				got = min(got, unknownCause)
			} else if e.Cause == plant.cause && (plant.also == nil || plant.also(r, e)) {
				got = rightCause
			}
		}
		if wrong && got != rightCause { // beside the right one, a hiccup of the machine may be real
			got = wrongCause
		}
		worst, offset = max(worst, got), max(offset, nearest)
	}
	return worst, offset
}

func (r *pausedRun) String() string {
	var text strings.Builder
	for _, at := range r.planted {
		fmt.Fprintf(&text, "\nplanted at %.2f s", at.Sub(r.record.TimeZero).Seconds())
	}
	for _, e := range r.record.Episodes {
		fmt.Fprintf(&text, "\nfound at   %.2f s, for %v, period %v: %s",
			time.Duration(e.AtNs).Seconds(), time.Duration(e.DurationNs).Round(time.Millisecond), time.Duration(e.PeriodNs), episodetext.Explanation(&e))
	}
	return text.String()
}
