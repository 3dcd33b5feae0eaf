package jetstream

import (
	"cmp"
	"strconv"

	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// Retention implements driver.Retainer. Of a stream in files, the server keeps in memory only an index of the subjects, and the
// blocks that were used in the last seconds.
func (Driver) Retention(t *driver.Trial) driver.Retention {
	const (
		subjectBytes = 600
		entryBytes   = 112 // the structure of a message
		indexBytes   = 100 // its subject, and its place in the stream's map
		// Go rounds each allocation up, and lets the heap grow to twice what is in use.
		heapPerByte = 2.4
	)
	size := int64(t.Case.MessageBytes())
	if !anyStream(t, setStorage, "memory") {
		// The buffer of a block grows by copying.
		const blockBytes, recordBytes, buffers = 8 << 20, 50, 4
		inBlock := max(1, blockBytes/(size+recordBytes))
		if subjects := int64(t.Case.Subjects); subjects > inBlock {
			return driver.Retention{Kept: subjects, MostBytes: subjectBytes + buffers*blockBytes/float64(subjects), Garbage: true}
		}
		return driver.Retention{Kept: inBlock, MostBytes: float64(buffers * (size + recordBytes))}
	}
	// These give 0 for no limit, and for streams that differ.
	messages, _ := quantity.ParseCount(t.Set[natsserver.SetMaxMsgs])
	perSubject, _ := strconv.ParseInt(t.Set[natsserver.SetMaxPerSubject], 10, 32)
	bytes, _ := quantity.ParseSize(t.Set[natsserver.SetMaxBytes])
	kept := within(within(messages, perSubject*int64(max(1, t.Case.Subjects))), int64(bytes)/size)
	r := driver.Retention{Kept: cmp.Or(kept, driver.AllMessages), MostBytes: heapPerByte * float64(size+entryBytes+indexBytes), Garbage: true}
	if !t.InUse { // a stream of the user's may remove messages by their age, or once they are read
		r.LeastBytes = float64(size + entryBytes)
	}
	if t.Case.Subjects > 0 {
		r.MostBytes += subjectBytes
	}
	return r
}
