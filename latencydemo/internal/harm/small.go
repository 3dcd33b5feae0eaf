package harm

import (
	"fmt"
	"slices"

	"felix/internal/cli"
	"felix/internal/record/finding"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
)

// Few servers tell how much memory and disk their machine has free. If that refused every run, users would always accept all doubts.
// So where it is the only doubt, a small load is admitted, and is stopped before it is no longer small.

// smallBytes is the most that such a load may put on that machine, together with the trials that run beside it.
const smallBytes = 16e6

// smallLoad is what a site allows whose free space is unknown.
type smallLoad struct {
	doubts Doubts
	fit    int64 // messages
	freed  bool  // only those count that a subscriber lacks
}

// newSmallLoad returns nil unless the exception holds for a doubt of look.
func newSmallLoad(look driver.Look, label string, l Load) *smallLoad {
	small, all := &smallLoad{}, driver.Footprint{FreedByDelivery: true}
	for _, doubt := range DoubtsIn(look, label) {
		if f, ofSpace := look.Footprints[doubt.Text]; ofSpace && (!f.Lasting || !l.Repeated) { // nobody knows what all trials leave
			small.doubts, all = append(small.doubts, doubt), all.Plus(f)
		}
	}
	if len(small.doubts) == 0 {
		return nil
	}
	if left := smallBytes/float64(max(1, l.Beside)) - float64(all.Fixed+int64(l.Conns)*all.PerConn); left > 0 {
		small.fit = max(0, int64(min(left/(all.PerMessage*max(1, l.Skew)), unlimited))-Markers)
	}
	small.freed = all.FreedByDelivery && l.PerSecond > 0
	return small
}

// covers reports whether the exception holds for d. s may be nil.
func (s *smallLoad) covers(d Doubt) bool { return s != nil && slices.Contains(s.doubts, d) }

// holds reports whether l is small. Readers may fall behind a fixed rate by a second before that ends the load.
func (s *smallLoad) holds(l Load) bool {
	return l.MostMessages <= s.fit || s.freed && max(l.PerSecond, l.AtOnce) <= s.fit
}

// allowance returns how many messages may be published in all.
func (s *smallLoad) allowance(delivered int64) int64 {
	if !s.freed {
		return s.fit
	}
	return min(s.fit+delivered, unlimited)
}

// bound completes "the load may".
func (s *smallLoad) bound(l Load) string {
	text := "put at most " + bytesText(smallBytes) + " on that machine"
	if l.Beside > 1 {
		text += fmt.Sprintf(" with the %d trials that run at once", l.Beside)
	}
	return text
}

// hint says how to get a load that is small, and how to settle the doubts.
func (s *smallLoad) hint() string {
	if s.fit < smallestRun {
		return "use fewer clients or smaller messages; or " + s.doubts.hint()
	}
	return fewerThan(s.fit) + "; or " + s.doubts.hint()
}

// admit returns the refusal of a load that is not small. For its check, which is small itself, that is only a warning.
func (s *smallLoad) admit(l Load) (finding.Findings, error) {
	if s.holds(l) {
		return finding.Findings{s.warning(l)}, nil
	}
	why := fmt.Sprintf("%s; so a load may %s, which is %s of this one", s.doubts.text(), s.bound(l), phrase.Count(s.fit, "message"))
	if 0 < l.OfCheck && l.OfCheck <= s.fit {
		return finding.Findings{finding.CodeNotRuledOut.Warning("the run itself would be refused: %s", why)}, nil
	}
	return nil, &cli.UsageError{Err: finding.CodeNotRuledOut.Errorf("%s", why), Hint: s.hint()}
}

func (s *smallLoad) warning(l Load) finding.Finding {
	return finding.CodeSmallLoad.Warning("%sthe server does not tell its free memory or disk, so the load may %s", s.doubts[0].Label, s.bound(l))
}

// Spare returns by how many messages the warm-up, and likewise the measurement, may exceed what Load.MostMessages allows for.
func (g *Guard) Spare() int64 {
	g.looking.Lock()
	defer g.looking.Unlock()
	spare := int64(unlimited)
	for _, s := range g.sites {
		if s.small != nil && !s.small.freed {
			spare = min(spare, max(0, s.small.fit-g.load.MostMessages)/2)
		}
	}
	return spare
}
