package compare

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/evidence"
	"felix/internal/judge/stat"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Report is the output of the "analysis compare" command: one or more comparisons of a candidate, head,
// with the same baseline, base.
type Report struct {
	Comparisons []*Comparison
	Best        []Best  // one for each group of cells, if levels are compared
	Orders      []Order // if these levels are systems

	Verbose bool    // the text leaves nothing out
	FailOn  float64 // share by which a figure must be worse to be a regression; 0 asks for no verdict
}

// WriteText writes the report for a terminal.
func (r *Report) WriteText(w io.Writer) error {
	_, err := io.WriteString(w, r.Document().Text(r.Verbose))
	return err
}

// WriteMarkdown writes the report for a pull request or a CI summary.
func (r *Report) WriteMarkdown(w io.Writer) error {
	_, err := io.WriteString(w, r.Document().Markdown())
	return err
}

// Conclusion sums the comparison up, for example "head is worse than base in 2 of 8 figures: p50 is 18.0 % higher".
func (c *Comparison) Conclusion() string {
	faults := c.faultConclusion()
	if c.found.Weight() == evidence.Guilty || faults != "" && c.count(contrast.Worse) == 0 && c.firstPool(contrast.Worse) == nil {
		return faults
	}
	base, head := c.Names()
	difference, unclear, figures := c.difference(), c.countRows((*Row).showsNoChange), len(c.Rows)
	switch {
	case difference != "":
		return difference + c.marginSuffix()
	case len(c.placeGroups()) > 0:
		return c.placeConclusion()
	case figures == 0:
		return fmt.Sprintf("%s and %s have no case in common", base, head)
	case unclear > 0:
		return c.likeness()
	case c.count(Few) > 0:
		return fmt.Sprintf("Too few trials to compare %s with %s", head, base)
	}
	return fmt.Sprintf("%s and %s are not judged: %s", base, head, c.Rows[0].WhyFor(c.Sides))
}

// tooFew says how many trials the rows need that cannot show any difference, or returns "" if there are no such rows.
func (c *Comparison) tooFew() string {
	few := c.count(Few)
	if few == 0 {
		return ""
	}
	needed := fmt.Sprintf("%d valid trials on each side", stat.FewestTrials)
	if c.Paired() {
		needed = fmt.Sprintf("%d valid pairs", fewestPairs(c.Factor))
	} else if c.CommonBase != "" {
		needed = fmt.Sprintf("%d valid pairs", stat.FewestPairs)
	}
	text := fmt.Sprintf("%d of %d figures have too few trials to show any difference: they need %s", few, len(c.Rows), needed)
	if slices.ContainsFunc(c.Rows, func(r Row) bool { return r.Base.Blocks < r.Base.N || r.Head.Blocks < r.Head.N }) {
		text += ", and trials that shared a server process count as one"
	}
	return text
}

// count returns the number of rows with the finding.
func (c *Comparison) count(finding contrast.Finding) int {
	return c.countRows(func(r *Row) bool { return r.Finding == finding })
}

func (c *Comparison) countRows(matches func(*Row) bool) int { return len(c.rowsThat(matches)) }

func (c *Comparison) rowsThat(matches func(*Row) bool) (rows []*Row) {
	for i := range c.Rows {
		if r := &c.Rows[i]; matches(r) {
			rows = append(rows, r)
		}
	}
	return rows
}

// Names returns what sentences call the sides: c.Sides, or the labels of the sessions or the commits of their servers, if
// these differ, and else what the user called them. An arm goes by its own name: "arm=head" is "head".
func (c *Comparison) Names() (base, head string) {
	if c.Sides.Named() {
		return c.Sides.Base, c.Sides.Head
	}
	if c.Paired() {
		return c.Arms()
	}
	if base, head = c.Base.name(), c.Head.name(); base != head {
		return base, head
	}
	return ShortLabels(c.Base, c.Head)
}

// ShortLabels returns what the user called two sessions, as short as tells them apart.
func ShortLabels(base, head Side) (baseLabel, headLabel string) {
	if baseLabel, headLabel = base.shortLabel(), head.shortLabel(); baseLabel != headLabel {
		return baseLabel, headLabel
	}
	return base.Label, head.Label
}

// shortLabel returns the label without its directories, and with the short id in place of a name that the bench has made up.
func (s Side) shortLabel() string {
	if s.Session == nil {
		return s.Label
	}
	dir := filepath.Base(s.Session.Dir)
	label := s.Label
	if last := filepath.Base(label); strings.HasPrefix(last, dir) || strings.HasPrefix(last, s.Session.Name()) { // a state may follow
		label = last
	}
	if id := store.ShortID(s.Session.SessionID); id != "" && strings.HasSuffix(dir, "-"+id) {
		return strings.Replace(label, dir, id, 1)
	}
	return label
}

func (s Side) name() string {
	switch {
	case !s.hasOneServer():
		return s.shortLabel()
	case s.Session.Label == "" && s.Session.Server != nil:
		return s.Session.Server.Short()
	}
	return cmp.Or(s.Session.Label, s.shortLabel())
}

// hasOneServer reports whether the label and the server of the session are those of the side, which is not so for an arm,
// unless it is the head beside a base.
func (s Side) hasOneServer() bool {
	return s.Session != nil && (s.Session.Kind != store.SessionKindAB || s.isHead())
}

// source returns the description, after the label and the commit of the server.
func (s Side) source() string {
	var parts []string
	if s.hasOneServer() && s.Session.Label != "" {
		parts = append(parts, s.Session.Label)
	}
	if s.hasOneServer() && s.Session.Server != nil {
		parts = append(parts, fmt.Sprintf("server %s (%s)", s.Session.Server.Short(), s.Session.Server.Subject))
	}
	return strings.Join(append(parts, s.description()), ", ")
}

// How returns a paragraph that explains how the trials were compared and how far to trust the method.
func (c *Comparison) How() string {
	switch {
	case c.CommonBase != "":
		return "Each side was measured in pairs with a common base, " + c.CommonBase + ", and its figures are ratios to that."
	case c.countRows((*Row).FromPairs) > 0:
		return "Paired: " + c.Sources()[0] + ". Any others compare sessions that ran at different times."
	case c.KnowsSpeed():
		return "Unpaired: " + c.SpeedNote() + "."
	case !c.Paired():
		return "Unpaired: the sessions ran at different times, so a difference can come from the machine. " +
			"To be sure, compare the builds with matrix ab."
	case c.Factor == ArmFactor:
		return "Paired: the trials of a pair ran close together. Pair 0 is left out. " +
			"For a verdict, run analysis gate."
	}
	return "Paired: trial 1 of one level is compared with trial 1 of the other, and so on. " +
		"These trials ran minutes apart. To be sure, compare the levels with matrix ab."
}

// description returns a one-line summary of the side: its session, builds, hosts and trial counts.
func (s Side) description() string {
	var parts []string
	if s.Session != nil {
		dirs := phrase.Each(s.Session.Members(), func(member *store.Session) string { return filepath.Base(member.Dir) })
		session := phrase.Either(len(dirs) > 1, "sessions ", "session ") + phrase.List(dirs)
		if s.Session.Grid != nil {
			session += " (grid " + s.Session.Grid.Name + ")"
		}
		parts = append(parts, session)
	}
	parts = append(parts, describeBuildsAndHosts(s.Cells)...)
	parts = append(parts, describeTrialCounts(s.Cells))
	return strings.Join(parts, ", ")
}

// describeBuildsAndHosts returns one phrase each for the cells' builds, hosts, Go versions and quic-go
// versions, such as "go1.25 and go1.26".
func describeBuildsAndHosts(all []bycase.MeasuredCase) []string {
	var builds, hosts, goVersions, quicVersions []string
	for i := range all {
		c := &all[i]
		build := StateOf(c)
		build.Arm = "" // the title already says which side this is
		builds = append(builds, build.String())
		hosts = append(hosts, "host "+optional.Text(&c.HostName))
		if c.Build.Go != "" {
			goVersions = append(goVersions, c.Build.Go)
		}
		if c.UsesQUIC() && c.Build.QuicGo != nil {
			quicVersions = append(quicVersions, "quic-go "+*c.Build.QuicGo)
		}
	}
	var phrases []string
	for _, values := range [][]string{builds, hosts, goVersions, quicVersions} {
		if len(values) > 0 {
			phrases = append(phrases, joinFirst(phrase.Distinct(values), " and "))
		}
	}
	return phrases
}

func describeTrialCounts(all []bycase.MeasuredCase) string {
	var valid, total int
	for i := range all {
		valid += all[i].N
		total += len(all[i].Trials)
	}
	return fmt.Sprintf("n=%d valid of %d trials in %s", valid, total, phrase.Count(len(all), "case"))
}
