package driver

import (
	"cmp"
	"strconv"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure/stamped"
)

// Spread names the subjects over which Case.Subjects spreads a stream: the name of the stream, a separator, and a number from 0.
// A driver that states Traits.Subjects publishes each payload under its Subject, subscribes to the Filter, and passes what
// arrives through Addressed. The number follows from the stamp in the payload, so nothing is kept for each subject.
//
// In the zero value, as in a case without subjects, a stream has the one subject of its own name.
type Spread struct {
	layout    workload.SubjectLayout
	separator byte
	trial     *Trial
}

// Spread returns the subjects of the trial, for a system that puts separator between the levels of a name.
func (t *Trial) Spread(separator byte) Spread {
	return Spread{layout: cmp.Or(t.Whole, &t.Case).SubjectLayout(), separator: separator, trial: t}
}

// Wide reports whether streams are spread, and so need a wildcard.
func (s Spread) Wide() bool { return s.layout.Subjects > 0 }

// OrderOfSubjects returns the Promise.Order of a system that keeps the order of a publisher only within each subject.
func (s Spread) OrderOfSubjects() string {
	if s.Wide() && !s.layout.OneEach() {
		return OrderPerSubject
	}
	return OrderPerPublisher
}

// Filter returns what matches all subjects of a stream. wildcard is what stands for one level of a name.
func (s Spread) Filter(stream, wildcard string) string {
	if !s.Wide() {
		return stream
	}
	return stream + string(s.separator) + wildcard
}

// Subject returns the subject of a payload that is filled. One without a stamp, as in the check of a server, has the first.
func (s Spread) Subject(stream string, payload []byte) string {
	if !s.Wide() {
		return stream
	}
	const usualBytes = 64 // so many need no second allocation
	return string(s.AppendSubject(make([]byte, 0, usualBytes), stream, payload))
}

// AppendSubject appends the Subject to dst.
func (s Spread) AppendSubject(dst []byte, stream string, payload []byte) []byte {
	if dst = append(dst, stream...); !s.Wide() {
		return dst
	}
	number, _ := s.number(payload)
	return strconv.AppendInt(append(dst, s.separator), number, 10)
}

func (s Spread) number(payload []byte) (number int64, hasStamp bool) {
	stamp, err := s.stampOf(payload)
	if err != nil {
		return 0, false
	}
	return int64(s.layout.SubjectOf(int(stamp.Publisher), stamp.Seq)), true
}

func (s Spread) stampOf(payload []byte) (stamped.Stamp, error) {
	if s.trial.Sample != nil {
		return stamped.FindText(payload)
	}
	return stamped.ParseStamp(payload)
}

func (s Spread) ofLoad(payload []byte) bool { return s.trial.OfLoad == nil || s.trial.OfLoad(payload) }

// Addressed returns payload if it has come under its Subject, and otherwise Misaddressed. The message of somebody else may
// have any subject of the stream, even if it looks like ours.
func (s Spread) Addressed(payload, got []byte, stream string) []byte {
	if !s.Wide() {
		return Addressed(payload, got, stream)
	}
	end := len(stream)
	if len(got) <= end || string(got[:end]) != stream || got[end] != s.separator {
		return Misaddressed()
	}
	var digits [len("9223372036854775807")]byte
	number, hasStamp := s.number(payload) // the benchmark judges a payload without a stamp by its content
	if hasStamp && string(got[end+1:]) != string(strconv.AppendInt(digits[:0], number, 10)) && s.ofLoad(payload) {
		return Misaddressed()
	}
	return payload
}
