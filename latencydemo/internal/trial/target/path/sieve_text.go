package path

import (
	"bytes"
	"encoding/binary"
	"slices"

	"felix/internal/cli"
	"felix/internal/record/finding"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
)

const keepStampHint = "let your bridge or service copy the value that has the stamp into its output, whole and as plain text"

// textProbe is the probe of a run with text stamps. It looks like any other message. Its stamp holds an id of the trial and the
// stream, and then the end of a marker, which is all that tells markers apart.
type textProbe struct {
	form  *stamped.Form
	id    []byte
	trace trace // of the start of its stamp
}

func newTextProbe(form *stamped.Form, tag uint32, stream int) *textProbe {
	p := &textProbe{form: form, id: binary.BigEndian.AppendUint64([]byte("a probe of path:"), uint64(tag)<<32|uint64(stream))}
	head := p.headOf(measure.Marker(0))
	text := head.Text()
	p.trace = traceOf(text[:stamped.TextPrefixLen(len(p.id))])
	return p
}

func (p *textProbe) headOf(marker []byte) stamped.Head {
	return stamped.Head(slices.Concat(p.id, marker[len(p.id):]))
}

func (p *textProbe) around(marker []byte) []byte { return p.form.Append(nil, p.headOf(marker)) }

func (p *textProbe) markerOf(head stamped.Head) ([]byte, bool) {
	if !bytes.HasPrefix(head[:], p.id) {
		return nil, false
	}
	return append(measure.Marker(0)[:len(p.id)], head[len(p.id):]...), true
}

// sortText is sort for text stamps. For each stamp of the load it adds the message that was published to out, whatever the middle
// has made of it. So the accounts behind the sieve need not know of changes. It fails at a probe whose stamp cannot be read.
func (s *sieve) sortText(payload []byte, out *delivery) error {
	ours := false
	for head := range stamped.Texts(payload) {
		if stamp, err := stamped.ParseStamp(head[:]); err == nil && stamp.Tag == s.tag {
			s.arrived.Add(1)
			out.restore(s.text.form, head)
			ours = true
		} else if marker, isProbe := s.text.markerOf(head); isProbe {
			out.add(marker)
			ours = true
		}
	}
	switch {
	case ours:
	case bytes.Equal(payload, driver.Misaddressed()):
		out.add(payload)
	case s.text.trace.isIn(payload):
		err := finding.CodePathChanged.Errorf("the first message came through with its stamp cut, changed or encoded")
		return &cli.UsageError{Err: err, Hint: keepStampHint}
	default:
		s.strangers.Add(1)
		out.add(measure.Stranger)
	}
	return nil
}

// delivery collects the messages for one call of deliver.
type delivery struct {
	deliver  func([][]byte)
	messages [][]byte
	buffer   []byte // holds those of the load
}

func (d *delivery) add(message []byte) { d.messages = append(d.messages, message) }

func (d *delivery) restore(form *stamped.Form, head stamped.Head) {
	const mostBytes = 256 << 10 // a short output may stand for many long messages
	if len(d.buffer) >= mostBytes {
		d.flush()
	}
	start := len(d.buffer)
	d.buffer = form.Append(d.buffer, head)
	d.add(d.buffer[start:])
}

func (d *delivery) flush() {
	if len(d.messages) > 0 {
		d.deliver(d.messages)
	}
	clear(d.messages)
	d.messages, d.buffer = d.messages[:0], d.buffer[:0]
}
