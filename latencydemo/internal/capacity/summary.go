package capacity

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/experiment/ratesearch"
	"felix/internal/judge/absolute"
	"felix/internal/judge/proviso"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/show/display"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/exit"
	"felix/latencydemo/internal/summary"
)

// report saves and prints the result of `latencydemo capacity`: the highest message rate at which a
// short benchmark run, or trial, kept the latency promise. It returns the exit code.
//
// An interrupted search prints what it has found so far, but saves no result in its directory.
func (s *capacitySearch) report(stdout io.Writer) int {
	ctx := s.x.Stop.Soft // cancelled by the first Ctrl-C
	found := s.rates.Found(s.x.Done())
	if found.Trials == 0 {
		if err := ctx.Err(); err != nil {
			return exit.Fail(s.stderr, err)
		}
		return exit.Fail(s.stderr, cli.Usagef("a trial takes some seconds", "--budget %v: no trial fits", s.budget))
	}
	result, err := s.result(found)
	if err != nil {
		return exit.Fail(s.stderr, err)
	}

	if ctx.Err() == nil {
		if err := saveCapacity(result); err != nil {
			return exit.FailWith(s.stderr, exit.Invalid, err)
		}
	}
	printCapacity(s.options.TextOutput(stdout, s.stderr), s.options.Workload, result, s.x.Done())
	if found.OutOfRoom {
		s.say("the search has ended early, because the server has too little headroom for its trials")
	} else if !result.Exact {
		s.say("the search is not finished; " + s.x.ResumeHint())
	}
	if err := s.options.WriteJSON(result, stdout); err != nil {
		return exit.FailWith(s.stderr, exit.Invalid, err)
	}
	return absolute.SearchExitCode(result, ctx.Err() != nil)
}

// result combines the rate that the search found with the reason why higher rates break the promise.
func (s *capacitySearch) result(found ratesearch.CapacityFound) (*store.Capacity, error) {
	ignoreSkippedLines := func(string, ...any) {}
	records, err := store.NewSessionReader(ignoreSkippedLines).All(s.x.Stored, store.RecordsFile)
	if err != nil {
		return nil, err
	}
	result := s.promise.Result(s.options.Workload, found, records)
	result.SessionID, result.Dir = s.x.Stored.SessionID, s.x.Stored.Dir
	var tooFast []*runrecord.Record // trials above the found rate that broke the promise
	for _, r := range records {
		if !r.Interrupted && r.Case.Rate > found.Rate && s.promise.Violation(r) != "" {
			tooFast = append(tooFast, r)
		}
	}
	if len(tooFast) > 0 {
		cause, checkpoint := s.mainCause(tooFast)
		result.LimitingCause = &cause
		result.Checkpoint = optional.NonZero(checkpoint)
	}
	return result, nil
}

// mainCause returns the most frequent reason why the three trials with the lowest rates broke the
// promise. On a tie, the lowest rate decides. If the cause is one of the numbered queues between
// publisher and subscriber, checkpoint is its number, and otherwise 0. mainCause sorts broken.
func (s *capacitySearch) mainCause(broken []*runrecord.Record) (cause string, checkpoint int) {
	const maxTrials = 3
	slices.SortStableFunc(broken, func(a, b *runrecord.Record) int {
		return cmp.Compare(a.Case.Rate, b.Case.Rate)
	})
	count := map[string]int{}
	highestCount := 0
	for _, r := range broken[:min(maxTrials, len(broken))] {
		trialCause, trialCheckpoint := s.promise.causeOf(r)
		count[trialCause]++
		if count[trialCause] > highestCount {
			highestCount = count[trialCause]
			cause = trialCause
			checkpoint = trialCheckpoint
		}
	}
	return cause, checkpoint
}

// saveCapacity writes the result next to the trial records, where the report generator expects the file.
func saveCapacity(c *store.Capacity) error {
	text, err := c.Encode()
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(c.Dir, store.CapacityFile), text, 0o644)
}

// printCapacity prints the result in human-readable form.
func printCapacity(w io.Writer, asked workload.Case, c *store.Capacity, done []session.Done) {
	p := display.NewPage(w)
	tone := display.Good
	if c.Faults != "" {
		tone = display.Doubtful
		p.Toned(display.Bad, "FAULT", "%s", c.Faults)
	}
	trials := session.RecordsOf(done)
	summary.PrintHeavyNoise(p, trials...)
	if c.MsgsPerSec == nil {
		someKept := slices.ContainsFunc(trials, ratesearch.Objective{Metric: c.Metric, Limit: time.Duration(c.LatencyLimitNs)}.KeptBy)
		text := phrase.Either(someKept, "no rate kept the limit reliably", "no trial kept the limit")
		p.Toned(display.Bad, "capacity", "%s, n=%d", proviso.Append(text, c.Provisos), c.Trials)
	} else {
		rate := c.RatePrefix() + phrase.Thousands(*c.MsgsPerSec) + " messages/s" + c.RateSuffix()
		p.Verdict(tone, "capacity", proviso.Append(rate, c.Provisos), "95 %% interval [%s, %s], n=%s",
			phrase.ThousandsOr(c.Low, "?"), phrase.ThousandsOr(c.High, "?"), phrase.Count(c.Trials, "trial"))
	}
	summary.PrintBottleneck(p, c.BottleneckLines())
	objective := fmt.Sprintf("%s at most %v", c.Metric.Label(), time.Duration(c.LatencyLimitNs))
	if c.Faults == "" && c.Allowed == "" { // or it would read as a finding
		objective += ", and no message lost or refused"
	}
	p.Line("limit", "%s", objective)
	if c.ConfirmedNs > 0 {
		p.Line("confirmed", "by a trial of %s at that rate", phrase.Duration(c.ConfirmedNs))
	}
	if c.Allowed != "" {
		p.Toned(display.Doubtful, "up to that", "%s, warm-up included", c.Allowed)
	}
	if c.Warnings != "" {
		p.Toned(display.Doubtful, "warning", "about the server, up to that rate: %s", c.Warnings)
	}
	if c.LimitingCause != nil {
		p.Line("beyond that", "%s", *c.LimitingCause)
	}
	if c.Overloaded != "" {
		p.Toned(display.Doubtful, "overloaded", "%s", c.Overloaded)
	}
	if c.Disturbed > 0 {
		p.Toned(display.Doubtful, "noise", "%d of %d trials exceeded the limit on a busy machine, and count less",
			c.Disturbed, c.Trials)
	}
	summary.PrintPromise(p, asked.System, c.SystemPromise.String())
	asked.Rate = 0 // each trial has its own
	p.Line("case", "%s", summary.CaseAsItWas(asked, trials...))
	fmt.Fprint(w, p.String())
}
