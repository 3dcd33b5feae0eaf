package causes

import (
	"fmt"

	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// FileWrites says how much the server wrote to files in some trials of one case, or returns "" unless that stands out in one. A log
// or a snapshot takes time that no other figure shows. This is a fact, and no cause: nothing tells how much time it has taken.
func FileWrites(trials ...*runrecord.Record) string {
	var bytes, perSec, payloads []float64
	for _, r := range trials {
		if written := optional.OrZero(optional.OrZero(r.Activity).Server).WrittenBytes; written != nil && writesStandOut(r, *written) {
			bytes, payloads = append(bytes, float64(*written)), append(payloads, float64(r.Rates.RunBytes))
			perSec = append(perSec, length(r.Rates.WindowNs).perSec(*written))
		}
	}
	if len(bytes) == 0 {
		return ""
	}
	wrote := "the server wrote"
	if len(trials) > 1 {
		wrote = fmt.Sprintf("in %d of %d trials, the server wrote a median of", len(bytes), len(trials))
	}
	megabytes := func(values []float64) string { return phrase.Digits(stat.Median(values) / 1e6) }
	return fmt.Sprintf("%s %s MB to files (%s MB/s), for %s MB of payload", wrote, megabytes(bytes), megabytes(perSec), megabytes(payloads))
}

// writesStandOut reports whether the bytes are more than housekeeping, and than storing the messages on each node would take.
func writesStandOut(r *runrecord.Record, bytes int64) bool {
	const leastBytes, leastPerSec, envelopeBytes, copies = 500e3, 50e3, 128, 3 // such as a journal, a store and its compaction
	var storedBytes int64
	if p := r.Promise; p.Stores() || p != nil && p.SlowReader == runrecord.SlowCatchUp {
		storedBytes = copies * (r.Rates.RunBytes + envelopeBytes*r.Counts.Published) * int64(max(1, optional.OrZero(r.ServerSet).Nodes))
	}
	beyond := bytes - storedBytes
	return r.Rates.WindowNs > 0 && beyond >= leastBytes && length(r.Rates.WindowNs).perSec(beyond) >= leastPerSec
}
