package redis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"felix/latencydemo/driver"
)

// entryID orders the entries of a stream. The zero value precedes all.
type entryID struct{ ms, seq uint64 }

// parseID reads an ID that the server has sent. It returns the zero value for the "" of a field that an old server lacks.
func parseID(text string) entryID {
	ms, seq, _ := strings.Cut(text, "-")
	var id entryID
	id.ms, _ = strconv.ParseUint(ms, 10, 64)
	id.seq, _ = strconv.ParseUint(seq, 10, 64)
	return id
}

func (id entryID) String() string { return fmt.Sprintf("%d-%d", id.ms, id.seq) }

func (id entryID) compare(other entryID) int {
	return cmp.Or(cmp.Compare(id.ms, other.ms), cmp.Compare(id.seq, other.seq))
}

// streamEnd is where a stream ended at some moment. IDs have gaps, so the position of an entry is the number of earlier ones.
type streamEnd struct {
	added int64 // the position of the next entry; 0 before Redis 7
	last  entryID
}

func endOf(info *redis.XInfoStream) streamEnd {
	return streamEnd{added: info.EntriesAdded, last: parseID(info.LastGeneratedID)}
}

// fact returns e as an element of Facts.Ends, which only this driver reads.
func (e streamEnd) fact() []int64 { return []int64{e.added, int64(e.last.ms), int64(e.last.seq)} }

// endInFact is the reverse of fact. Without a fact, it returns the end of an empty stream.
func endInFact(fact []int64) streamEnd {
	if len(fact) == 0 {
		return streamEnd{}
	}
	return streamEnd{added: fact[0], last: entryID{uint64(fact[1]), uint64(fact[2])}}
}

// appendMessage appends the message of an entry. An entry without payloadField is somebody else's. Its fields and values then
// follow a stamp of no trial, so that it counts as foreign.
func appendMessage(b []byte, entry redis.XMessage) []byte {
	if payload, has := entry.Values[payloadField].(string); has {
		return append(b, payload...)
	}
	b = append(b, driver.Misaddressed()...)
	for _, field := range slices.Sorted(maps.Keys(entry.Values)) {
		b = fmt.Appendf(b, " %s=%s", field, entry.Values[field])
	}
	return b
}
