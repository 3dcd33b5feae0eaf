package session

import (
	"cmp"
	"io"
	"maps"
	"slices"

	"felix/internal/judge/pairing"
	"felix/internal/machine/baton"
	"felix/internal/machine/host"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// Throughput trials take turns in slices, which this process hands out. That is fair only if a trial does next to nothing
// during the slices of the others. Each trial measures whether it does. A pair that fails this test is not judged, and a case
// that fails it at first or repeatedly goes on with one trial after the other. So does a case whose pairs together show that a
// side gains from its rests (see verdict.SliceEvidence). The trials of one pair always run alike.

// slicesFlag tells latencydemo to ask for its turns through the files that it inherits.
const slicesFlag = "--slices"

// inSlices reports whether trials of c that take turns do so in slices. On a system that does not tell what a server does in its
// rests, no slices can prove fair, so only a case that needs no proof has them.
func inSlices(c *workload.PlannedCase) bool {
	return runsize.CanSlice(&c.Case) && c.Sizes.Total == 0 && (host.HasExactCPU || judgedByCPUTime(c))
}

// judgedByCPUTime reports whether c is a scout that needs no rate.
func judgedByCPUTime(c *workload.PlannedCase) bool { return c.Scout && !c.Parallel }

// connect connects the places to a conductor, which ends when all of them have been left. flag tells the trials of it.
func connect(places []place, flag string, conduct func(lines ...io.ReadWriter)) error {
	var lines []io.ReadWriter
	for i := range places {
		ours, theirs, err := baton.NewLine()
		if err != nil {
			for _, p := range places {
				p.leave()
			}
			return err
		}
		lines = append(lines, ours)
		p := &places[i]
		p.flags, p.files = append(p.flags, flag), theirs.Files()
		p.leave = func() { _, _ = theirs.Close(), ours.Close() } // nothing is buffered
	}
	go conduct(lines...)
	return nil
}

// pairBias says why the slices of one pair may have distorted its result, or returns "". records holds its trials by arm.
func pairBias(records map[string]*runrecord.Record) string {
	return cmp.Or(restBias(records), firstBias(records, runrecord.FillBias))
}

// restBias is the part of pairBias that may mean work which was put off until a rest.
func restBias(records map[string]*runrecord.Record) string {
	servers := map[int]bool{}
	for _, r := range records {
		if pid := slicedServer(r); pid != 0 && servers[pid] {
			return "the arms share one server process, so its work cannot be told apart"
		}
		servers[slicedServer(r)] = true
	}
	return firstBias(records, runrecord.RestBias)
}

func firstBias(records map[string]*runrecord.Record, biasOf func(*runrecord.Record) string) string {
	for _, arm := range slices.Sorted(maps.Keys(records)) {
		if bias := biasOf(records[arm]); bias != "" {
			return arm + ": " + bias
		}
	}
	return ""
}

// maybeChance reports whether the only bias of a pair is a long round trip that some arm does not have. Every slice begins
// with a burst, so even the shortest round trip of a trial can hold a queue.
func maybeChance(records map[string]*runrecord.Record) bool {
	quick := func(r *runrecord.Record) bool { return runrecord.FillBias(r) == "" }
	return restBias(records) == "" && slices.ContainsFunc(slices.Collect(maps.Values(records)), quick)
}

// slicedServer returns the process id of the server of a trial in slices, or 0.
func slicedServer(r *runrecord.Record) (pid int) {
	if r.Slices == nil || r.Slices.ServerRestCPUNs == nil { // the id may be that of another machine
		return 0
	}
	return optional.OrZero(r.Server().Pid)
}

// keepsSlices reports whether t stays in slices, fair or not. A scout is judged by the CPU time of its own server, which includes
// the rests, and one pair without slices would show nothing. But a parallel one needs its rate, and so fair slices or none.
func (t Trial) keepsSlices() bool {
	return t.isScout() && judgedByCPUTime(t.GridCase()) && !t.Arm.Target.Running()
}

// noteBias sets the bias of the trials of one pair.
func noteBias(ended []endedTrial) {
	if ended[0].keepsSlices() {
		return
	}
	records := map[string]*runrecord.Record{}
	for _, t := range ended {
		if t.Record != nil {
			records[t.Arm.Name] = t.Record
		}
	}
	bias := pairBias(records)
	for i := range ended {
		ended[i].bias = bias
	}
}

// invalidateIfBiased keeps the record of t from being judged if its pair is biased. Pair 0 is never judged: it is there to
// find that out.
func (t *endedTrial) invalidateIfBiased(r *runrecord.Record) {
	if t.bias != "" && t.Pair > 0 {
		r.Invalidate(finding.CodeUnfairSlices.Reason("unfair slices: %s", t.bias))
	}
}

// slicedPairs returns the pairs of a case that ran in slices, in order. Each holds its trials by arm.
func slicedPairs(done []Done, caseIndex int) (pairs []map[string]*runrecord.Record) {
	byIndex := map[int]map[string]*runrecord.Record{}
	for _, d := range done {
		if d.Case != caseIndex || d.Record.Slices == nil || d.Record.Interrupted {
			continue
		}
		if byIndex[d.Pair] == nil {
			byIndex[d.Pair] = map[string]*runrecord.Record{}
			pairs = append(pairs, byIndex[d.Pair])
		}
		byIndex[d.Pair][d.Arm.Name] = d.Record
	}
	return pairs
}

// weighSlices compares the long slices of every two arms in a case. suspect says that the next ones should be thorough.
//
// It leaves out the arms that stand aside: among the 55 comparisons of 11 arms, some would always look unfair by chance. Their
// figures are those of their long slices unless the short ones prove fair.
func weighSlices(done []Done, caseIndex int) (unfair string, suspect bool) {
	pairs := slicedPairs(slices.DeleteFunc(slices.Clone(done), func(d Done) bool { return d.Arm.Aside }), caseIndex)
	seen := map[string]*runrecord.Record{}
	for _, pair := range pairs {
		maps.Copy(seen, pair)
	}
	arms := slices.Sorted(maps.Keys(seen))
	for i, head := range arms {
		for _, base := range arms[:i] {
			var evidence pairing.SliceEvidence
			for _, pair := range pairs {
				evidence.Add(pair[base], pair[head])
			}
			unfair, suspect = cmp.Or(unfair, evidence.Unfair(base, head)), suspect || evidence.Suspect()
		}
	}
	return unfair, suspect || len(arms) < 2
}

// needsThoroughSlice reports whether the pair of t must test its slices thoroughly. The first of a case does so, unless another
// case has the same load for fewer subscribers. The server takes more messages there, and so fills its buffers sooner.
func needsThoroughSlice(done []Done, t Trial) bool {
	own := t.GridCase()
	fillsSooner := func(c workload.PlannedCase) bool {
		same := func(factor string) bool { return c.Level(factor) == own.Level(factor) }
		return inSlices(&c) && !c.Scout && c.Case.Fanout < own.Case.Fanout && same("payload") && same("batch")
	}
	if t.keepsSlices() || len(slicedPairs(done, t.Case)) == 0 && slices.ContainsFunc(t.Arm.Grid.Cells, fillsSooner) {
		return false
	}
	_, suspect := weighSlices(done, t.Case)
	return suspect
}

// SliceObstacle says why a case must not run in slices any longer, given the trials so far, or returns "". It tolerates one
// biased pair, because any process is busy now and then, but as the first only one that may be chance.
func SliceObstacle(done []Done, caseIndex int) string { return obstacle(done, caseIndex, pairBias) }

func obstacle(done []Done, caseIndex int, biasOf func(map[string]*runrecord.Record) string) string {
	done = slices.DeleteFunc(slices.Clone(done), Done.keepsSlices)
	pairs, tolerated := slicedPairs(done, caseIndex), false
	for i, pair := range pairs {
		bias := biasOf(pair)
		if bias != "" && (tolerated || i == 0 && !maybeChance(pair)) {
			return bias
		}
		tolerated = tolerated || bias != ""
	}
	unfair, _ := weighSlices(done, caseIndex)
	return unfair
}

// restsGainNothing reports whether some of the cases go on in slices, and none has shown work that is put off. A saturating load
// fills a buffer before a closed loop of single messages does, and leaves more work to put off.
func restsGainNothing(done []Done, cases int) (seen bool) {
	done = slices.DeleteFunc(slices.Clone(done), Done.isScout)
	for caseIndex := range cases {
		if obstacle(done, caseIndex, restBias) != "" {
			return false
		}
		seen = seen || len(slicedPairs(done, caseIndex)) > 0 && SliceObstacle(done, caseIndex) == ""
	}
	return seen
}
