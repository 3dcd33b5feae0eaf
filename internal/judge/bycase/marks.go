package bycase

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/proviso"
	"felix/internal/plan/runsize"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// A publishable case needs at least MinTrials valid trials and a spread below MaxSpread.
const (
	MinTrials = 5
	MaxSpread = 1.5 // 90th percentile of the main metric divided by its 10th percentile
)

// Mark is a short label for a quality problem of a case, as printed in the table. It either
// forbids publishing (MeasuredCase.Marks) or must be printed with the result (MeasuredCase.Caveats).
type Mark string

// These marks forbid publishing.
const (
	MarkFew        Mark = "n<5" // fewer than MinTrials
	MarkInvalid    Mark = "invalid"
	MarkFailed     Mark = "failed"
	MarkNoisy      Mark = "noisy"      // other programs kept the machine busy
	MarkSpread     Mark = "spread"     // the spread at equal speed of the machine is unknown, or at least MaxSpread
	MarkMissing    Mark = "missing"    // a valid trial lacks the main metric
	MarkUndersized Mark = "undersized" // a trial was so short that its rate only shows how fast buffers fill
	MarkPerturbed  Mark = "perturbed"  // something slowed the trials down, such as a profiler
	MarkObscured   Mark = "bench"      // the bench's own delays could explain the main metric; as a caveat, another result
	MarkBuild      Mark = "build"      // built with -race, with coverage or without optimisation
)

// Caveats are marks that allow publishing, but must be printed with the result.
const (
	CaveatDirty       Mark = "dirty"  // the source had uncommitted changes
	CaveatNoBuild     Mark = "build?" // the measured source is unknown
	CaveatNoise       Mark = "noise?" // it is unknown how busy the machine was
	CaveatInterrupted Mark = "interrupted"
	CaveatSizes       Mark = "sizes"   // the trials differ in --total, --duration or another run size
	CaveatRange       Mark = "range"   // a trial was outside the range that the bench can measure accurately
	CaveatBlocks      Mark = "blocks"  // trials shared a server process, and the statistics take each such block as one
	CaveatMachine     Mark = "machine" // the spread is below MaxSpread only at equal speed of the machine
)

// setMarks sets the case's Marks and Caveats. The case is Publishable if it has no Marks.
func (c *MeasuredCase) setMarks(mixedSizes bool) {
	c.Marks = c.forbiddingMarks()
	c.Caveats = c.caveatMarks(mixedSizes)
	c.Publishable = len(c.Marks) == 0
}

func (c *MeasuredCase) forbiddingMarks() []Mark {
	hasSpread := c.Main.N >= 2
	steady := c.Machine.Spread < MaxSpread // false for NaN, so an unknown spread is marked too

	var marks markList
	marks.addIf(MarkFew, c.Blocks < MinTrials)
	marks.addIf(MarkInvalid, c.Invalid > 0)
	marks.addIf(MarkFailed, c.Failed > 0)
	marks.addIf(MarkNoisy, c.Noisy > 0)
	marks.addIf(MarkSpread, hasSpread && !steady)
	marks.addIf(MarkMissing, c.anyUsedTrial(c.lacksMain))
	marks.addIf(MarkUndersized, c.anyUsedTrial(wasUndersized))
	marks.addIf(MarkPerturbed, len(c.Perturbed) > 0)
	marks.addIf(MarkObscured, c.Main.Obscured)
	marks.addIf(MarkBuild, len(c.Build.DistortingFlags()) > 0)
	return marks
}

func (c *MeasuredCase) caveatMarks(mixedSizes bool) []Mark {
	var marks markList
	for _, kind := range c.UnmarkedProvisos().Kinds() {
		marks = append(marks, Mark(kind.Mark()))
	}
	marks.addIf(CaveatDirty, optional.OrZero(c.Build.Dirty))
	marks.addIf(CaveatNoBuild, c.Build.TreeDigest == nil && !isCleanCommit(&c.Build))
	marks.addIf(CaveatNoise, c.anyUsedTrial(hasUnknownNoise))
	marks.addIf(CaveatInterrupted, c.Interrupted > 0)
	marks.addIf(CaveatSizes, mixedSizes)
	marks.addIf(CaveatRange, c.anyUsedTrial(wasUncalibrated))
	marks.addIf(MarkObscured, !c.Main.Obscured && slices.ContainsFunc(c.Case.ComparedMetrics(), c.isObscured))
	marks.addIf(CaveatMachine, c.Main.Spread >= MaxSpread && c.Machine.Spread < MaxSpread)
	marks.addIf(CaveatBlocks, c.Blocks < c.N)
	return marks
}

// UnmarkedProvisos returns the Provisos that are not among the Marks.
func (c *MeasuredCase) UnmarkedProvisos() proviso.Set {
	marked := slices.DeleteFunc(c.Provisos.Kinds(), func(k proviso.Kind) bool { return !slices.Contains(c.Marks, Mark(k.Mark())) })
	return c.Provisos.Without(marked...)
}

type markList []Mark

func (l *markList) addIf(m Mark, applies bool) {
	if applies {
		*l = append(*l, m)
	}
}

// anyUsedTrial reports whether any trial that is part of the case's figures has the problem.
func (c *MeasuredCase) anyUsedTrial(hasProblem func(*Trial) bool) bool {
	for i := range c.Trials {
		t := &c.Trials[i]
		if t.Used() && hasProblem(t) {
			return true
		}
	}
	return false
}

func (c *MeasuredCase) lacksMain(t *Trial) bool {
	_, ok := t.Value(c.Main.Metric)
	return !ok
}

func wasUndersized(t *Trial) bool {
	return t.SizeGrade == runsize.GradeUndersized || t.SizeGrade == runsize.GradeBufferAbsorbed
}

func hasUnknownNoise(t *Trial) bool { return t.Noise == "" }
func wasUncalibrated(t *Trial) bool { return t.Uncalibrated }

// Agreement returns a sentence that says that the trials agree, or else which cases are uncertain and why. For example:
//
//	4 of 7 cases are uncertain: too few trials, failed trials (2)
//
// Cases that deliberately overload the system are ignored. The list must not be empty.
func Agreement(list []MeasuredCase) string {
	judged := slices.DeleteFunc(slices.Clone(list), func(c MeasuredCase) bool { return c.Case.Overload })
	if len(judged) == 0 {
		return "Overload on purpose: this shows what happens beyond the limit, not how fast the broker is"
	}
	rejected, qualified := 0, 0
	casesWith := map[Mark]int{} // number of rejected cases per mark
	for i := range judged {
		c := &judged[i]
		if !c.Provisos.IsZero() {
			qualified++
		}
		if c.Publishable {
			continue
		}
		rejected++
		for _, m := range c.Marks {
			casesWith[m]++
		}
	}
	switch {
	case len(judged) == 1 && rejected == 0 && qualified > 0:
		return "The trials agree, but the figure has caveats: " + judged[0].Provisos.Brief()
	case len(judged) == 1 && rejected == 0:
		return "The trials agree"
	case len(judged) == 1:
		return "The figure is uncertain: " + WordsOf(phrase.MostFrequentFirst(casesWith))
	case rejected == 0 && qualified > 0:
		return fmt.Sprintf("The trials agree in all %d cases, with caveats in %d", len(judged), qualified)
	case rejected == 0:
		return fmt.Sprintf("The trials agree in all %d cases", len(judged))
	}
	reasons := rejectionReasons(casesWith, rejected)
	return fmt.Sprintf("%d of %d cases %s uncertain: %s", rejected, len(judged), phrase.Either(rejected == 1, "is", "are"), reasons)
}

// rejectionReasons spells out the marks, most frequent first. A mark is followed by its count unless
// every rejected case has it.
func rejectionReasons(casesWith map[Mark]int, rejected int) string {
	var reasons []string
	for _, m := range phrase.MostFrequentFirst(casesWith) {
		reason := m.Words()
		if casesWith[m] < rejected {
			reason += fmt.Sprintf(" (%d)", casesWith[m])
		}
		reasons = append(reasons, reason)
	}
	return strings.Join(reasons, ", ")
}

// WordsOf spells out several marks, as "too few trials, failed trials".
func WordsOf(marks []Mark) string {
	return strings.Join(phrase.Each(marks, Mark.Words), ", ")
}

// Words spells out a mark for readers who do not know the short labels: "n<5" becomes "too few trials".
// A mark without a longer form is returned as it is.
func (m Mark) Words() string {
	if words, ok := markWords[m]; ok {
		return words
	}
	return string(m)
}

var markWords = map[Mark]string{
	MarkFew:        "too few trials",
	MarkInvalid:    "invalid trials",
	MarkFailed:     "failed trials",
	MarkNoisy:      "other programs used the machine",
	MarkSpread:     "the trials differ too much",
	MarkMissing:    "some trials lack the figure",
	MarkUndersized: "runs were too short",
	MarkPerturbed:  "profiling slowed the runs down",
	MarkObscured:   "the bench's own delays could explain the figure",
	MarkBuild:      "the build is not optimized",
}

// JoinMarks joins the short forms of the marks, such as "n<5" and "noisy", with separator.
func JoinMarks(marks []Mark, separator string) string {
	words := phrase.Each(marks, func(m Mark) string { return string(m) })
	return strings.Join(words, separator)
}

// isCleanCommit reports whether a commit alone names the source of b, as after go install in a clone.
func isCleanCommit(b *runrecord.Build) bool { return b.Commit != nil && b.Dirty != nil && !*b.Dirty }
