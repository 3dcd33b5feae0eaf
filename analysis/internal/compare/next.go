package compare

import (
	"cmp"
	"math"
	"os"
	"path/filepath"
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/judge/evidence"
	"felix/internal/judge/gate"
	"felix/internal/judge/unvaried"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

// Next returns the command that measures in pairs what two sessions have left unclear, or "" if there is nothing. Sessions
// that do not hold their grid get a command for the most suspect case, in which a word in capitals stands for what they do not tell.
func (c *Comparison) Next() string {
	open := c.openRows()
	if len(open) == 0 {
		return ""
	}
	if base, head := c.Base.WithCase(open[0].Key), c.Head.WithCase(open[0].Key); base.canBeRepeated() && head.canBeRepeated() {
		return phrase.Shell("matrix", "ab", base.path(), head.path())
	}
	measured := open[0].Base.Case.Case
	servers := []string{"--base", c.Base.commit("BASE"), "--head", c.Head.commit("HEAD")}
	if measured.System != workload.SystemFelix || measured.Topology == workload.TopologyExternal {
		servers = []string{"--base-target", "BASE.yml", "--head-target", "HEAD.yml"}
	}
	return phrase.Shell(slices.Concat([]string{"matrix", "ab"}, servers, measured.Args())...)
}

// unclear returns what matrix ab needs to know to settle the comparison, or nil if it cannot.
func (c *Comparison) unclear() *gate.Unclear {
	if c.Paired() || c.Sides.Named() || !c.Base.canBeRepeated() || !c.Head.canBeRepeated() {
		return nil
	}
	var keys []string
	for _, r := range c.openRows() {
		keys = append(keys, r.Key)
	}
	u := &gate.Unclear{Keys: emptyIfNil(phrase.Distinct(keys)), Worse: c.found.Weight() == evidence.Guilty, Doubt: c.found.Weight() == evidence.Suspect}
	for i := range c.Rows {
		if r := &c.Rows[i]; r.Counted || !slices.Contains(keys, r.Key) {
			u.Worse, u.Doubt = u.Worse || r.Finding == contrast.Worse, u.Doubt || r.Main && !r.judged()
		}
	}
	for _, p := range c.Pools {
		remeasured := c.countRows(func(r *Row) bool { return r.Metric == p.Metric && !r.Counted && slices.Contains(keys, r.Key) }) > 0
		u.Worse = u.Worse || p.Change.Finding() == contrast.Worse && !remeasured
	}
	return u
}

// openRows returns the rows that pairs could settle, the most suspect first. Two systems have none, but RankHint.
func (c *Comparison) openRows() (open []*Row) {
	if c.Paired() || c.Sides.Named() || c.CommonBase != "" {
		return nil
	}
	differs := map[string]bool{}
	for i := range c.Rows {
		if r := &c.Rows[i]; r.Main {
			differs[r.Key] = r.rank() == rankSignificant
		}
	}
	for i := range c.Rows {
		if r := &c.Rows[i]; r.isOpen() && !differs[r.Key] {
			open = append(open, r)
		}
	}
	slices.SortStableFunc(open, func(a, b *Row) int { return cmp.Compare(b.suspicion(), a.suspicion()) })
	return open
}

// isOpen reports whether the row leaves room for a change that matters: one that a gate would fail in a main metric, and a large one
// in any other.
func (r *Row) isOpen() bool {
	switch {
	case r.Counted || r.ofGate != nil && gate.IsSettled(r.ofGate):
		return false
	case r.showsNoChange():
		return !r.IsNarrow() || r.Main && !r.IsWithin(verdict.DefaultFailMargin)
	case r.Finding == NotJudged: // pairs have one host and one bench, and may find a quieter moment
		obscured := r.Base.Figure.Obscured || r.Head.Figure.Obscured
		const mended = unvaried.OtherHost | unvaried.Imposed | unvaried.OtherMeasuring
		return r.Main && (obscured || r.Base.Obstacles(mended, r.Head.MeasuredCase, r.Metric) != 0)
	}
	return r.Main && r.Finding == Few
}

// suspicion is the size of the change in widths of its interval. A change for the better, or in a lesser metric, counts for less.
func (r *Row) suspicion() float64 {
	const lesser = 0.25
	size := contrast.By(r.Ratio).Size()
	if width := math.Log(r.High / r.Low); width > 0 {
		size /= width
	}
	if r.Metric.HigherIsBetter() == (r.Ratio > 1) {
		size *= lesser
	}
	if !r.Main {
		size *= lesser
	}
	return size
}

// canBeRepeated reports whether the side is a whole session of matrix run that still has its grid.
func (s Side) canBeRepeated() bool {
	if s.Session == nil || s.Session.Kind != store.SessionKindGrid || s.Session.OnlyRun != "" || s.Session.OnlyFile != "" {
		return false
	}
	_, err := os.Stat(filepath.Join(s.Session.Dir, store.GridFile))
	return err == nil
}

// path returns the directory of the side's session, in a form that cannot pass for a commit or a flag.
func (s Side) path() string {
	dir := filepath.Clean(s.Session.Dir)
	if filepath.Base(dir) == dir || dir[0] == '-' {
		return "./" + dir
	}
	return dir
}

// commit returns the commit from which the side's Felix can be built again, or else the placeholder.
func (s Side) commit(placeholder string) string {
	if state := StateOf(&s.Cells[0]); state.Commit != "" && !state.Dirty {
		return store.Revision{Commit: state.Commit}.Short()
	}
	return placeholder
}
