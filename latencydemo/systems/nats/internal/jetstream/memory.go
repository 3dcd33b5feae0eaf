package jetstream

import (
	"cmp"
	"strconv"

	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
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
	r := driver.Retention{Kept: keptMessages(t, size), MostBytes: heapPerByte * float64(size+entryBytes+indexBytes), Garbage: true}
	if !t.InUse { // a stream of the user's may remove messages by their age, or once they are read
		r.LeastBytes = float64(size + entryBytes)
	}
	if t.Case.Subjects > 0 {
		r.MostBytes += subjectBytes
	}
	return r
}

// keptMessages returns how many messages the limits of a stream allow, if each counts with so many bytes.
func keptMessages(t *driver.Trial, size int64) int64 {
	// These give 0 for no limit, and for streams that differ.
	messages, _ := quantity.ParseCount(t.Set[natsserver.SetMaxMsgs])
	perSubject, _ := strconv.ParseInt(t.Set[natsserver.SetMaxPerSubject], 10, 32)
	bytes, _ := quantity.ParseSize(t.Set[natsserver.SetMaxBytes])
	return cmp.Or(within(within(messages, perSubject*int64(max(1, t.Case.Subjects))), (int64(bytes)+size-1)/size), driver.AllMessages)
}

// Volume implements driver.Sizer. A stream keeps its messages after they are read, unless the user has set it up otherwise.
func (d Driver) Volume(t *driver.Trial, messages driver.Stored) driver.Volume {
	const recordBytes, limit = 30, natsserver.SetMaxBytes + "=1GiB" // a record has its length, number, time and checksum
	if cmp.Or(t.Set[factMaxAge], noLimit) != noLimit || cmp.Or(t.Set[factRetention], "limits") != "limits" {
		return driver.Volume{}
	}
	size := int64(t.Case.MessageBytes() + recordBytes)
	kept := min(messages.Published, float64(keptMessages(t, size))*float64(t.Case.AllStreams()))
	if anyStream(t, setStorage, "memory") {
		return driver.Volume{MemoryBytes: kept * d.Retention(t).LeastBytes, Limit: limit}
	}
	return clients.InFiles(t, kept*float64(size), limit)
}
