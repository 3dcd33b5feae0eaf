package options

import (
	"fmt"
	"io"
	"time"

	"felix/internal/plan/grid"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/trial/runplan"
	"felix/presets"
)

// longRun is the time above which the command says how long it will take.
const longRun = time.Minute

// AnnounceLength warns if the trials of p are likely to be undersized. If they will take more than longRun, it says how long,
// and how to shorten them.
func AnnounceLength(stderr io.Writer, o *Options, p *runplan.Plan) {
	if o.HasParent() || o.HoldServer || o.SearchesCapacity() { // p is only a part of the run
		return
	}
	if why := o.Undersized(p); why != "" {
		fmt.Fprintf(stderr, "latencydemo: warning: --%s\n", why)
	}
	total, hint := estimate(o, p)
	if total <= longRun {
		return
	}
	fmt.Fprintf(stderr, "latencydemo: this run takes about %s\n", phrase.About(total))
	if hint != "" {
		fmt.Fprintf(stderr, "latencydemo: hint: %s\n", hint)
	}
}

// Undersized says why the length that the user has given to p is likely too small for a valid rate, or returns "".
func (o *Options) Undersized(p *runplan.Plan) string {
	cell := workload.PlannedCase{Case: p.Case, Sizes: o.GivenSizes}
	why, _ := grid.Undersized(&cell, p.Sizes.Turn.Sliced)
	return why
}

// estimate returns the time of all trials, and advice on what takes most of it.
func estimate(o *Options, p *runplan.Plan) (total time.Duration, hint string) {
	const ages = 100 * 365 * 24 * time.Hour
	model := presets.Model()
	cell := workload.PlannedCase{Case: p.Case, Sizes: o.GivenSizes}
	plain := model.Trial(&cell) // with a server that needs no time to start and to warm up
	cell.Sizes.Warmup, cell.Sizes.WarmupTime = new(int64(0)), 0
	connecting := grid.ConnectTime(&p.Case)
	measuring := model.Trial(&cell) - connecting
	trial := plain
	if o.GivenSizes.Warmup == nil && o.GivenSizes.WarmupTime == 0 {
		trial += p.Sizes.ColdTime
	}
	warmup := trial - connecting - measuring
	trial += grid.ServerStart(&p.Case)
	trials, countFlag := o.Repeat, "--trials"
	if o.Against != workload.ProbeNone {
		trials, countFlag = 2*(o.Pairs+1), "--pairs" // one more pair is discarded
		trial = (trial + plain) / 2
	}
	total = time.Duration(min(float64(trial)*float64(trials), float64(ages)))
	switch {
	case trials > 1 && trial <= longRun:
		return total, fmt.Sprintf("%d trials take about %s each: lower %s", trials, phrase.About(trial), countFlag)
	case connecting > max(warmup, measuring):
		return total, fmt.Sprintf("opening %d connections takes about %s: lower --pub-conns or --sub-conns", p.Conns(), phrase.About(connecting))
	case warmup > measuring && o.GivenSizes.WarmupTime > 0: // the user has chosen that time
		return total, ""
	case warmup > measuring:
		return total, fmt.Sprintf("the warm-up takes about %s: set a shorter --warmup", phrase.About(warmup))
	}
	return total, shorteningHint(p, measuring)
}

// shorteningHint names the flags that make the measurement of p take this long. It returns "" if the user has chosen that time.
func shorteningHint(p *runplan.Plan, measuring time.Duration) string {
	switch c, sizes := &p.Case, &p.Sizes; {
	case sizes.Duration > measuring/2 && sizes.Duration <= measuring:
		return ""
	case workload.KindOf(c).Shorten != "":
		return workload.KindOf(c).Shorten
	case c.Stall.Until() > measuring/2 || c.LeavesUnread():
		return "the run waits for the subscribers of --stall or --slow"
	case c.Burst > 0:
		return "lower --burst"
	case sizes.Total > 0:
		return "lower --total, or set --duration"
	case workload.Has(c, workload.CyclingRate):
		return "it measures whole cycles of --rate: shorten its steps, or set --duration"
	case c.Rate > 0:
		return fmt.Sprintf("it measures at least %d messages: set --duration, or raise --rate", runsize.MinLatencyMessages)
	case p.EndsBySize() && p.Led() == nil:
		return "it must publish much more than the buffers hold: --rate max need not"
	}
	return "set --duration"
}
