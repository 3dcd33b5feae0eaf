package redis

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/redis/resp"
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

func endOf(info streamInfo) streamEnd {
	return streamEnd{added: info.added, last: parseID(info.lastID)}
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

// An entry is an array of its ID, and of its fields with their values.
func idOf(entry resp.Reply) string           { return entry.At(0).Text }
func fieldsOf(entry resp.Reply) []resp.Reply { return entry.At(1).Items }

// appendMessage appends the message of an entry. An entry without payloadField is somebody else's. Its fields and values then
// follow a stamp of no trial, so that it counts as foreign.
func appendMessage(b []byte, entry resp.Reply) []byte {
	fields := fieldsOf(entry)
	for i := 1; i < len(fields); i += 2 {
		if fields[i-1].Text == payloadField {
			return append(b, fields[i].Text...)
		}
	}
	b = append(b, driver.Misaddressed()...)
	for i := 1; i < len(fields); i += 2 {
		b = fmt.Appendf(b, " %s=%s", fields[i-1].Text, fields[i].Text)
	}
	return b
}
