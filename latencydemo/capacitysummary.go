package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/optional"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/workload"
)

// report saves and prints the result of `latencydemo capacity`: the highest message rate at which a trial (a short benchmark
// run) kept the latency promise, such as a p99 of at most 5 ms. It returns the exit code.
func (s *capacitySearch) report(stdout io.Writer) int {
	stop := s.Stop.Soft // cancelled by the first Ctrl-C
	found := s.rates.Found(s.Done)
	if found.Trials == 0 {
		if stop.Err() == nil {
			return fail(s.stderr, cli.Usagef("a trial takes some seconds", "--budget %v: no trial fits", s.budget))
		}
		return fail(s.stderr, stop.Err())
	}
	result, err := s.result(found)
	if err != nil {
		return fail(s.stderr, err)
	}
	if stop.Err() == nil { // an interrupted search saves no result
		if err := saveCapacity(result); err != nil {
			return failWith(s.stderr, exitInvalid, err)
		}
	}
	textOut := stdout
	if s.options.jsonToStdout() {
		textOut = &prefixWriter{w: s.stderr}
	}
	printCapacity(textOut, s.options.workload.System, result)
	if !result.Exact {
		s.Say("the search is not finished; " + s.ResumeHint())
	}
	if err := s.options.writeJSON(result, stdout); err != nil {
		return failWith(s.stderr, exitInvalid, err)
	}
	if result.MsgsPerSec == nil || stop.Err() != nil {
		return exitInvalid
	}
	return exitValid
}

// result combines the rate that the search found with the reason why higher rates break the promise.
func (s *capacitySearch) result(found session.CapacityFound) (*runrecord.Capacity, error) {
	c := s.options.workload
	c.Rate = 0 // leave the rate out of the workload's key
	result := &runrecord.Capacity{
		Schema: runrecord.CapacitySchema, SessionID: s.SessionID, Dir: s.Dir, Case: c.Key(),
		Metric: s.promise.metric, MostNs: int64(s.promise.limit),
		MsgsPerSec: optional.NonZero(found.Rate), Low: optional.NonZero(found.Low), High: optional.NonZero(found.High),
		Exact: found.Exact, Trials: found.Trials, Disturbed: found.Disturbed,
	}
	var broken []*runrecord.Record // trials above the found rate that broke the promise
	ignoreSkippedLines := func(string, ...any) {}
	reader := runrecord.NewSessionReader(ignoreSkippedLines)
	_, err := reader.Records(s.Session.Session, s.RecordsPath(), func(_ int, r *runrecord.Record) error {
		if r.Promise != nil {
			result.SystemPromise = r.Promise
		}
		if !r.Interrupted && r.Case.Rate > found.Rate && s.promise.violation(r) != "" {
			broken = append(broken, r)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(broken, func(a, b *runrecord.Record) int { return cmp.Compare(a.Case.Rate, b.Case.Rate) })
	// Report the most frequent cause among the broken trials with the lowest rates. On a tie, the earlier cause stays.
	const maxTrials = 3
	causeCount := map[string]int{}
	for _, r := range broken[:min(maxTrials, len(broken))] {
		cause, checkpoint := s.promise.causeOf(r)
		causeCount[cause]++
		if result.Beyond != nil && causeCount[cause] <= causeCount[*result.Beyond] {
			continue
		}
		result.Beyond, result.Checkpoint = &cause, optional.NonZero(checkpoint)
	}
	return result, nil
}

// saveCapacity writes the result next to the trial records, where the report generator expects the file.
func saveCapacity(c *runrecord.Capacity) error {
	text, err := c.Encode()
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(c.Dir, runrecord.CapacityFile), text, 0o644)
}

// printCapacity prints the result in human-readable form.
func printCapacity(w io.Writer, system workload.System, c *runrecord.Capacity) {
	rate := func(v *float64) string {
		if v == nil { // lower or higher than all rates that were tried
			return "?"
		}
		return thousands(*v)
	}
	p := cli.NewPage(w)
	if c.MsgsPerSec == nil {
		p.Toned(cli.Bad, "capacity", "no trial kept the promise, n=%d", c.Trials)
	} else {
		p.Verdict(cli.Good, "capacity", rate(c.MsgsPerSec)+" messages/s", "95 %% interval [%s, %s], n=%s",
			rate(c.Low), rate(c.High), phrase.Count(c.Trials, "trial"))
	}
	p.Line("limit", "%s at most %v, and no message lost or refused", c.Metric.Label(), time.Duration(c.MostNs))
	if c.Beyond != nil {
		p.Line("beyond that", "%s", *c.Beyond)
	}
	if c.Disturbed > 0 {
		p.Toned(cli.Doubtful, "noise", "%d of %d trials exceeded the limit on a busy machine, and count less",
			c.Disturbed, c.Trials)
	}
	printPromise(p, system, c.SystemPromise.String())
	p.Line("case", "%s", c.Case)
	fmt.Fprint(w, p.String())
}
