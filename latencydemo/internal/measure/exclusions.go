package measure

// exclusions tracks messages of one publisher that subscribers are not expected to receive, so that
// they are not mistaken for losses. A Sender has one each for unsent, refused and failed messages.
type exclusions struct {
	seqs   [phaseArrayLen][]rangeList // by Phase and then by stream
	causes map[string]uint64          // measured messages by cause
	bytes  int64                      // payload bytes of the measured messages
}

func newExclusions(streams int) exclusions {
	e := exclusions{causes: map[string]uint64{}}
	e.seqs[PhaseWarmup] = make([]rangeList, streams)
	e.seqs[PhaseMeasure] = make([]rangeList, streams)
	return e
}

// add excludes the messages of b. The cause and the size are recorded only in the measure phase.
func (e *exclusions) add(b Batch, cause string) {
	if b.Count <= 0 || !b.Phase.valid() || int(b.Stream) >= len(e.seqs[b.Phase]) {
		return // not a batch that Stamp or Reserve has filled in
	}
	lastSeq := b.FirstSeq + uint64(b.Count) - 1
	e.seqs[b.Phase][b.Stream].add(SeqRange{First: b.FirstSeq, Last: lastSeq})
	if b.Phase == PhaseMeasure {
		addCause(e.causes, cause, uint64(b.Count))
		e.bytes += b.Bytes
	}
}

// To keep results small, at most maxCauses distinct causes are counted separately. Further causes are counted under
// otherCauses.
const (
	maxCauses   = 64
	otherCauses = "other causes"
)

func addCause(counts map[string]uint64, cause string, n uint64) {
	if _, known := counts[cause]; !known && len(counts) >= maxCauses {
		cause = otherCauses
	}
	counts[cause] += n
}
