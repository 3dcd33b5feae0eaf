package evidence

import (
	"felix/internal/judge/compare"
	"felix/internal/judge/stat"
	"felix/internal/small/enum"
)

// Weight says what the evidence proves against the server, or in a comparison against head. A greater one is heavier.
type Weight uint8

const (
	Clear   Weight = iota // nothing speaks against it
	Suspect               // too little to blame it, and too much for a pass
	Guilty
)

var weightTexts = enum.Names[Weight]{"clear", "suspect", "guilty"}

func (w Weight) String() string { return weightTexts.Name(w) }

func (w Weight) MarshalText() ([]byte, error) { return []byte(w.String()), nil }

func (w *Weight) UnmarshalText(text []byte) error {
	return weightTexts.SetField("weight", w, string(text))
}

// Found is the evidence of all trials of a command.
type Found struct {
	NoBase bool    // the command compares nothing, so no base can excuse a fault
	Level  float64 // at which head has significantly more trials of a Count than base
	// Cautious says that a base without faults proves nothing by itself, because it has had no further trials to show them.
	Cautious bool

	Faults   Count    // trials with a finding that invalidates them and is blamed on the server
	Outliers Count    // valid trials that are several times worse than any of base
	Unread   Count    // see IsUnread
	Shares   []Shares // of the anomalies that the guarantee allows
}

// Alone returns the evidence of trials that are compared with no others.
func Alone(trials Trials) Found {
	f := Found{NoBase: true}
	f.Faults.Head, f.Faults.HeadOf = trials.count(Trial.hasFault)
	return f
}

// Add counts the trials of a case whose sides did not run in pairs.
func (f *Found) Add(c Case) {
	f.Faults.add(c, Trial.hasFault)
	f.Unread.add(c, Trial.isUnread)
}

// Weight weighs the evidence. A finding that is blamed on the bench, the machine or the case is no part of it: such a trial
// gives no figure, and so earns nothing. But a server that alone cannot be read may be hiding a loss.
func (f Found) Weight() Weight {
	w := Clear
	for _, c := range []Count{f.Faults, f.Outliers} {
		switch {
		case c.Head == 0:
		case f.NoBase || c.Head >= blamedTrials && (c.Base == 0 && !f.Cautious || c.headHasMore(f.Level)):
			return Guilty
		default:
			w = Suspect
		}
	}
	if f.Unread.Head > 0 && f.Unread.Base == 0 || f.Unread.headHasMore(f.Level) {
		w = Suspect
	}
	for i := range f.Shares {
		w = max(w, f.Shares[i].Weight)
	}
	return w
}

// blamedTrials is the least number of trials for which head is blamed in a comparison.
const blamedTrials = 2

// Count says how many trials of each side show something. Trials that share a server process count as one.
type Count struct {
	Head, Base int

	HeadOf, BaseOf     int // all trials, if the sides did not run in pairs
	OnlyHead, OnlyBase int // the pairs in which one side alone shows it, if they did
}

func (c *Count) add(sides Case, matches func(Trial) bool) {
	head, headOf := sides.Head.count(matches)
	base, baseOf := sides.Base.count(matches)
	c.Head, c.HeadOf, c.Base, c.BaseOf = c.Head+head, c.HeadOf+headOf, c.Base+base, c.BaseOf+baseOf
}

// headHasMore reports whether head has significantly more such trials than base.
//
// Source: the exact test on the discordant pairs; McNemar, Note on the Sampling Error of the Difference between Correlated
// Proportions or Percentages, Psychometrika 12 (1947).
func (c *Count) headHasMore(level float64) bool {
	if c.HeadOf > 0 && c.BaseOf > 0 {
		return compare.PMoreOften(c.Head, c.HeadOf, c.Base, c.BaseOf) <= level
	}
	return c.OnlyHead > c.OnlyBase && stat.BinomialCDF(c.OnlyBase, c.OnlyHead+c.OnlyBase, 0.5) <= level
}
