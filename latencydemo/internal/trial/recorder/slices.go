package recorder

import (
	"slices"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// slicesOf returns the slices of the publishers' measurement, or nil if it ran in one piece.
func slicesOf(pubs *role.Result) *runrecord.Slices {
	if pubs != nil && pubs.Slices != nil && pubs.Slices.OwnNs > 0 {
		return pubs.Slices
	}
	return nil
}

// ownSlices is slicesOf for a trial that has a measurement.
func (j *job) ownSlices() *runrecord.Slices {
	if j.Merged == nil {
		return nil
	}
	return slicesOf(j.Results.Pubs)
}

// windowNs returns the time that the rates cover: that of the trial's slices, or else all of its measurement.
func (j *job) windowNs() int64 {
	if own := j.ownSlices(); own != nil {
		return own.OwnNs
	}
	return optional.OrZero(j.Merged).Rates.WindowNs
}

// ownRates is meanRates over windowNs.
func (j *job) ownRates(m *measure.Merged) (published, delivered throughput) {
	published, delivered = j.meanRates(m)
	own := j.ownSlices()
	if own == nil || delivered.bytes == nil {
		return published, delivered
	}
	seconds := float64(own.OwnNs) / 1e9
	return throughput{new(float64(m.Published) / seconds), new(float64(m.Rates.RunBytes) / seconds)},
		delivered.times(float64(m.Rates.WindowNs)/float64(own.OwnNs), 1)
}

// argsAlone returns the arguments with which the trial can run again. Slices need the process that hands out the turns.
func argsAlone(p *runplan.Plan) []string {
	if !p.Sizes.Turn.Sliced && !p.Sizes.Turn.Concurrent && !p.Sizes.Turn.Lingers {
		return p.Args
	}
	args := slices.DeleteFunc(slices.Clone(p.Args), func(arg string) bool { return arg == "--slices" || arg == "--abreast" || arg == "--linger" })
	if i := slices.Index(args, "--turn"); i >= 0 {
		args = slices.Delete(args, i, i+2)
	}
	return args
}
