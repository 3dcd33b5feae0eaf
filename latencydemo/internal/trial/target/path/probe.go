package path

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"

	"felix/latencydemo/internal/measure"
)

// probe is the message that must come through a stream of a path before the load begins. It has a marker, an id of the trial and
// the stream, and bytes that are no text. It is as long as the largest message of the load. So a middle that passes only text
// or short messages as they are shows that at once.
type probe struct {
	id    []byte
	size  int
	trace // of the id
}

var markerBytes = len(measure.Marker(0))

func newProbe(tag uint32, stream, largestMessage int) probe {
	const leastSize = 64
	id := fmt.Appendf(nil, "path-%08x-%06x", tag, stream)
	return probe{id: id, size: max(largestMessage, leastSize), trace: traceOf(id)}
}

// trace holds the forms of an id in a message that the middle has wrapped or encoded.
type trace [][]byte

func traceOf(id []byte) trace {
	inHex := hex.AppendEncode(nil, id)
	forms := trace{id, bytes.ToUpper(id), inHex, bytes.ToUpper(inHex)}
	const base64Group = 3 // bytes; the id may begin anywhere in one
	for skipped := range base64Group {
		whole := id[skipped:]
		whole = whole[:len(whole)-len(whole)%base64Group]
		forms = append(forms, base64.StdEncoding.AppendEncode(nil, whole))
	}
	return forms
}

func (t trace) isIn(payload []byte) bool {
	return slices.ContainsFunc(t, func(form []byte) bool { return bytes.Contains(payload, form) })
}

// around returns the probe that carries a marker.
func (p probe) around(marker []byte) []byte {
	message := append(append(make([]byte, 0, p.size), marker...), p.id...)
	for b := byte(0xff); len(message) < p.size; b-- {
		message = append(message, b)
	}
	return message
}

// markerOf returns the marker of a payload for which isIn holds, or an error that says what the middle has done to it.
func (p probe) markerOf(payload []byte) ([]byte, error) {
	marker := payload[:min(len(payload), markerBytes)]
	if _, ok := measure.ParseMarker(marker); ok && bytes.Equal(payload, p.around(marker)) {
		return marker, nil
	}
	how := "changed"
	if !bytes.HasPrefix(payload[len(marker):], p.id) && len(payload) > p.size {
		how = "wrapped or encoded"
	}
	return nil, changedError("the first message came through %s: %d bytes were published, and %d have arrived", how, p.size, len(payload))
}
