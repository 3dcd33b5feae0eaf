package compare

import (
	"cmp"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/evidence"
	"felix/internal/judge/speed"
	"felix/internal/judge/unvaried"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session/lookup"
)

// Side is base or head. If levels of a factor are compared, both sides hold the same session.
type Side struct {
	Label   string // the session as the user named it, or the level, as "payload=256"
	Session *store.Session
	Cells   []bycase.MeasuredCase
	Names   bycase.Names
	Edited  *store.Session // a newer one, with uncommitted changes of the commit that Label names; may be nil
	Unread  []string       // the keys of the cases that Label names only in sessions which could not be joined with Session
	Commit  lookup.Commit  // set if Label names a commit
	Gate    *Gate          // set only to compare the arms of a session that has one

	Beside []Beside        // of a session that has measured its head beside a base
	Links  func() []Beside // those of all stored sessions, which may join two bases; may be nil

	Records func() (map[string]*runrecord.Record, error) // the whole records of the session, by run id; may be nil
}

// Comparison is the result of comparing Head with Base.
type Comparison struct {
	Base, Head Side
	Factor     string // the factor whose levels are compared; "" if two sessions are compared
	// CommonBase names the server to which the figures of both sides are ratios. It is "" if they are medians.
	CommonBase string
	// Sides is set if two systems or targets are compared. The text then uses their names for "base" and "head".
	Sides contrast.Sides

	Rows    []Row  // statistically significant findings first, then by size of the difference
	Pools   []Pool // the main metrics first
	Missing []Missing
	LeftOut []LeftOut // none of them is several times worse
	Shared  string    // factors that all cells share, as "payload=4096 batch=64"; left out of Row.Case

	// Unvaried has the conditions that differ although the user has not varied them. They come before all else.
	Unvaried unvaried.Differences
	// Differences describes, in sentences, what else differs between the sides, the most important first.
	Differences []string
	// Unequal describes how the systems' delivery guarantees differ, or is "" if they are comparable.
	// The text is also included in Differences.
	Unequal string

	// Newer is the command that compares Base with Head.Edited, or "".
	Newer string

	same        bool     // see sameProgram
	decided     bool     // the intervals of the judged rows and the pools hold all at once
	passedOver  []Row    // the main ones of the sources that were not the best
	readInPairs []string // the keys of the cases that have pairs
	places      []place
	found       evidence.Found
	causes      string // of the faults of head
	newWarnings string // about the server, that only head has
}

// Missing is a cell that could not be compared, because it has no unique counterpart on the other side.
type Missing struct {
	Cell string `json:"cell"`
	Key  string `json:"key"`
	Why  string `json:"why"`
}

// Headline returns text for use as a title, with a warning appended if the conditions or the delivery guarantees differ.
func (c *Comparison) Headline(text string) string {
	if c.HasFinding() {
		text += c.Unvaried.Suffix()
	}
	if c.Unequal != "" {
		return text + runrecord.UnequalSuffix
	}
	return text
}

// HasFinding reports whether any row is judged, even if it is unclear.
func (c *Comparison) HasFinding() bool { return c.count(NotJudged)+c.count(NoRatio) < len(c.Rows) }

// Paired reports whether trials were compared in pairs.
func (c *Comparison) Paired() bool { return c.Factor != "" }

// Sessions compares two sides case by case, each from its best source: the pairs of one of the sessions, or else their own trials,
// through their common base if they have one. It returns an error if they have no case in common.
func Sessions(base, head Side, pairs ...Paired) (*Comparison, error) {
	c := &Comparison{Base: base.OnlyHead(), Head: head.OnlyHead()}
	plain := c.throughBase()
	if plain == nil {
		plain = c.apart()
	}
	matched := c.addBestSources(plain, pairs)
	if len(matched) == 0 {
		return nil, noCommonCase(c.Base, c.Head)
	}
	if c.countRows(func(r *Row) bool { return r.ofRatios }) == 0 {
		c.CommonBase = ""
	}
	c.Differences = append(c.Differences, differences(matched)...)
	c.noteNeighbour()
	c.Differences = append(c.Differences, c.wakeupNote()...)
	c.conclude(matched)
	return c, c.findPlaces()
}

// apart returns the cases that both sides have, as trials that ran at different times.
func (c *Comparison) apart() (cases []source) {
	var matched []Matched
	matched, c.Missing = matchByCase(c.Base, c.Head)
	c.same = len(matched) > 0 && sameProgram(c.Base, c.Head, matched)
	effects := bycase.NewSpeedEffects(c.Base.Cells, c.Head.Cells)
	for _, m := range matched {
		cases = append(cases, source{Matched: m, rows: m.compareUnpaired(effects)})
	}
	return cases
}

// conclude completes a comparison of two sessions that has its rows.
func (c *Comparison) conclude(matched []Matched) {
	if ofTwoSystems(c.Base, c.Head) {
		c.noteConfounders(matched, SystemFactor)
	}
	c.Differences = append(mixedCommits(c.Base, c.Head), c.Differences...)
	c.nameSystems(matched)
	c.noteUnvaried(matched)
	c.notePromises(matched)
	c.buildTable(nil)
	c.sortRows()
	c.shortenNames()
	c.weigh()
}

// compareUnpaired compares the base and head cells as independent samples. Trials of two sessions cannot
// be paired, because they ran at different times.
func (m *Matched) compareUnpaired(effects *bycase.SpeedEffects) []Row {
	whyNotJudged := m.whyNotJudged(unfit | unvaried.Imposed)
	judged := whyNotJudged == ""
	rows := m.newRows()
	if judged {
		rows = append(rows, m.countedRows()...)
	}
	rows = m.withWatched(rows, m.ratioOfMedians)
	for i := range rows {
		r := &rows[i]
		effect := r.effectOfSpeed(effects)
		r.estimateUnpaired(effect.Share(r.Faster))
		r.equaliseSpeed(effect)
		r.countSlow(judged)
		r.withhold(cmp.Or(whyNotJudged, m.whyConfounded(r)))
	}
	return rows
}

// estimateUnpaired sets a sample that allows for the machine.
func (r *Row) estimateUnpaired(machine speed.Share) {
	r.sample = compare.OfSessions(r.Base.values, r.Head.values, r.leastSessionSD())
	r.sample.Allowance.Machine = machine
	r.allowForWakeups()
	r.allowForNeighbour()
}

// notePromises sets Unequal from the first case in which the sides promise different delivery guarantees.
func (c *Comparison) notePromises(matched []Matched) {
	for _, m := range matched {
		if m.Base.N == 0 || m.Head.N == 0 {
			continue // a side has no valid trial, so there is no ratio
		}
		base := promiseOf(c.Base.Label, m.Base)
		head := promiseOf(c.Head.Label, m.Head)
		c.Unequal = runrecord.PromiseDifference(base, head)
		if c.Unequal != "" {
			c.Differences = slices.Insert(c.Differences, 0, c.Unequal)
			return
		}
	}
}

// promiseOf returns the delivery guarantee of the system that a cell measures.
func promiseOf(side string, c *bycase.MeasuredCase) runrecord.SidePromise {
	return runrecord.SidePromise{Side: side, System: c.Case.System, Batch: c.Case.Batch, Promise: c.Promise}
}

// commonName returns the name of c in a comparison of two sides. If they name it differently, neither
// name is used, but the cell's key.
func commonName(c *bycase.MeasuredCase, base, head Side) string {
	baseName, headName := base.Names[c.Key], head.Names[c.Key]
	switch {
	case baseName == "":
		return head.Names.Of(c)
	case headName == "" || headName == baseName:
		return base.Names.Of(c)
	}
	return c.Qualify(c.Key)
}

// shortenNames removes the words that all cell names share from c.Rows and c.Missing, and stores them
// in c.Shared.
func (c *Comparison) shortenNames() {
	var names []string
	for _, r := range c.Rows {
		names = append(names, r.Case)
	}
	for _, m := range c.Missing {
		names = append(names, m.Cell)
	}
	short, shared := bycase.ShortNames(names)
	rowNames := short[:len(c.Rows)]
	missingNames := short[len(c.Rows):]
	for i := range c.Rows {
		c.Rows[i].Case = rowNames[i]
	}
	for i := range c.Missing {
		c.Missing[i].Cell = missingNames[i]
	}
	for i := range c.passedOver {
		if k := slices.Index(names, c.passedOver[i].Case); k >= 0 {
			c.passedOver[i].Case = short[k]
		}
	}
	c.Shared = shared
}
