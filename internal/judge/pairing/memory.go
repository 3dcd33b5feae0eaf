package pairing

import (
	"slices"

	"felix/internal/record/runrecord"
)

// LeavesFilesOut reports whether m is the server's peak RSS, and the pairs are judged by that without the pages of files. How many
// pages of a program the kernel maps depends on how its file was built or copied, so equal builds can differ by 4 MB for a whole
// session. Different systems are compared whole, because there a larger program is a true cost.
func LeavesFilesOut(pairs []*Pair, m runrecord.Metric) bool {
	if m != runrecord.PeakRSSBytes || len(pairs) == 0 {
		return false
	}
	unknown := func(r *runrecord.Record) bool { return m.Value(r) > 0 && r.Server().FileRSSBytes == nil }
	return !slices.ContainsFunc(pairs, func(p *Pair) bool {
		return p.Base.Case.System != p.Head.Case.System || unknown(p.Base) || unknown(p.Head)
	})
}
