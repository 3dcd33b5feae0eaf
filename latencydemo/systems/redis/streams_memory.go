package redis

import (
	"cmp"
	"fmt"
	"math/bits"

	"felix/latencydemo/driver"
)

// Retention implements driver.Retainer. It is derived and not asked for, because MEMORY USAGE includes the entries that a group
// has never acknowledged, which are a leak.
func (streams) Retention(t *driver.Trial) driver.Retention {
	o, _ := parseStreamsOptions(t) // Promise has checked the settings
	r := driver.Retention{Kept: cmp.Or(o.maxLen, o.kept, driver.AllMessages)}
	r.LeastBytes, r.MostBytes = packedBytes(t.Case.MessageBytes())
	if len(t.Case.PayloadMix) > 0 || t.UsersServer { // its nodes may have any size
		const worstSizeClass, ofNode = 1.3, 16
		r.MostBytes = max(r.MostBytes, worstSizeClass*r.LeastBytes+ofNode)
	}
	if _, ofUser := t.Set[factOthersTrim]; ofUser || t.Assumed(factOthersTrim) {
		r.Kept, r.LeastBytes = cmp.Or(o.maxLen, driver.AllMessages), 0
	}
	if evicts(t, o) {
		r.LeastBytes = 0
	}
	if o.maxLen == 0 && r.Kept != driver.AllMessages { // the trimmer spares them
		r.UnreadBytes = r.MostBytes
	}
	return r
}

// Volume implements driver.Sizer. It leaves out the append-only file, which the server rewrites and compresses.
func (d streams) Volume(t *driver.Trial, messages driver.Stored) driver.Volume {
	o, _ := parseStreamsOptions(t) // Promise has checked the settings
	kept := min(messages.Published, float64(d.Retention(t).Kept)*float64(t.Case.AllStreams()))
	if o.maxLen == 0 { // the trimmer spares them
		kept = max(kept, messages.Unread)
	}
	each, _ := packedBytes(t.Case.MessageBytes())
	v := driver.Volume{MemoryBytes: kept * each, Limit: fmt.Sprintf("%s=%d", setMaxLen, keptEntries(&t.Case, o.room))}
	if o.maxMemory > 0 {
		v.MemoryBytes = min(v.MemoryBytes, float64(o.maxMemory))
	}
	return v
}

// packedBytes bounds what an entry takes in a stream. The server packs entries into nodes, each of which is one allocation.
func packedBytes(payload int) (least, most float64) {
	const (
		nodeBytes, nodeEntries = 4096, 100 // the defaults of stream-node-max-bytes and stream-node-max-entries
		nodeHeader, nodeIndex  = 24, 80
		shortestID, longestID  = 4, 6 // its distance from the first of the node
		flagsAndCount          = 4
		allocatorsShare        = 1.06 // for its own bookkeeping
	)
	entry := flagsAndCount + packedStringBytes(payload)
	for id := shortestID; id <= longestID; id++ {
		// The server starts a new node once the field and the value would fill the present one.
		entries := min(nodeEntries, 1+max(0, nodeBytes-1-nodeHeader-len(payloadField)-payload)/(entry+id))
		node := sizeClass(nodeHeader+entries*(entry+id)) + nodeIndex
		most = max(most, allocatorsShare*float64(node)/float64(entries))
	}
	return float64(entry + shortestID), most
}

// packedStringBytes returns what a string takes in a listpack, which has its length at both ends.
func packedStringBytes(length int) int {
	const bitsPerByte = 7 // at its end
	switch {
	case length < 1<<6:
		length++
	case length < 1<<12:
		length += 2
	default:
		length += 5
	}
	return length + (bits.Len(uint(length))+bitsPerByte-1)/bitsPerByte
}

// sizeClass returns what jemalloc takes for a request of more than 8 bytes. It has four sizes for each doubling, and pads the
// large ones with a page.
func sizeClass(bytes int) int {
	const largestSmall, page = 14 << 10, 4 << 10
	spacing := 1 << (bits.Len(uint(bytes-1)) - 3)
	class := (bytes + spacing - 1) / spacing * spacing
	if class > largestSmall {
		class += page
	}
	return class
}
