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

// report saves and prints the highest rate at which the system kept the promise. It returns the exit code.
func (s *capacitySearch) report(stdout io.Writer) int {
	stop := s.Stop.Soft // ends at the first Ctrl-C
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
	if stop.Err() == nil { // otherwise the search has not ended, and its session gets no result
		if err := saveCapacity(result); err != nil {
			return failWith(s.stderr, exitInvalid, err)
		}
	}
	page := stdout
	if s.o.jsonToStdout() {
		page = &prefixWriter{w: s.stderr}
	}
	printCapacity(page, s.o.workload.System, result)
	if !result.Exact {
		s.Say("the search is not finished; " + s.ResumeHint())
	}
	if err := s.o.writeJSON(result, stdout); err != nil { // where --json says
		return failWith(s.stderr, exitInvalid, err)
	}
	if result.MsgsPerSec == nil || stop.Err() != nil {
		return exitInvalid
	}
	return exitValid
}

// result returns what the trials have found, and why the promise breaks at higher rates.
func (s *capacitySearch) result(found session.CapacityFound) (*runrecord.Capacity, error) {
	c := s.o.workload
	c.Rate = 0 // the key is that of the case without its rate
	result := &runrecord.Capacity{
		Schema: runrecord.CapacitySchema, SessionID: s.SessionID, Dir: s.Dir, Case: c.Key(),
		Metric: s.promise.metric, MostNs: int64(s.promise.most),
		MsgsPerSec: optional.NonZero(found.Rate), Low: optional.NonZero(found.Low), High: optional.NonZero(found.High),
		Exact: found.Exact, Trials: found.Trials, Disturbed: found.Disturbed,
	}
	var broken []*runrecord.Record // trials above the found rate that broke the promise
	ignore := func(string, ...any) {}
	reader := runrecord.NewSessionReader(ignore) // without messages about lines that it skips
	_, err := reader.Records(s.Session.Session, s.RecordsPath(), func(_ int, r *runrecord.Record) error {
		if r.Promise != nil {
			result.SystemPromise = r.Promise
		}
		if !r.Interrupted && r.Case.Rate > found.Rate && s.promise.broken(r) != "" {
			broken = append(broken, r)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(broken, func(a, b *runrecord.Record) int { return cmp.Compare(a.Case.Rate, b.Case.Rate) })
	// Name the most frequent cause in the three trials at the lowest of these rates.
	times := map[string]int{}
	for _, r := range broken[:min(3, len(broken))] {
		cause, checkpoint := s.promise.causeOf(r)
		times[cause]++
		if result.Beyond != nil && times[cause] <= times[*result.Beyond] {
			continue
		}
		result.Beyond, result.Checkpoint = &cause, optional.NonZero(checkpoint)
	}
	return result, nil
}

// saveCapacity writes the result into the directory of its session, where the session's report looks for it.
func saveCapacity(c *runrecord.Capacity) error {
	text, err := c.Encode()
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(c.Dir, runrecord.CapacityFile), text, 0o644)
}

// printCapacity prints the result for people.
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
		p.Toned(cli.Doubtful, "noise", "%d of %d trials exceeded the limit on a busy machine, and count less", c.Disturbed, c.Trials)
	}
	printPromise(p, system, c.SystemPromise.String())
	p.Line("case", "%s", c.Case)
	fmt.Fprint(w, p.String())
}
