package role

import (
	"time"

	"felix/internal/machine/pause"
	"felix/latencydemo/internal/measure"
)

// WordFollow makes a role print News from now on. Its argument is the time between two, in nanoseconds. It has no answer.
const WordFollow = "follow"

// News is what one process of a long run has seen since its previous News.
type News struct {
	Process string `json:"process"`
	measure.Pieces
	// Until is the time by which it has told of all intervals that had ended, and of its delays.
	Until int64 `json:"until"`
	// Delays replace those that it has told before, from the first of them on. It is nil if the process does not watch them.
	Delays *pause.Delays `json:"delays,omitempty"`
}

// A PieceSource is a measure.Sender or a measure.Receiver.
type PieceSource interface {
	TakePiece(now int64, pieces *measure.Pieces)
}

// Followed is a Side in this process that counts messages.
type Followed interface {
	PieceSources() []PieceSource
}

// Newsroom collects the News of a process. Of thousands of clients it visits only some at a time, so that no message waits long for
// the processor.
type Newsroom struct {
	process     string
	delaysSince func(at int64) *pause.Delays
	sources     []PieceSource
	next        int   // the source that is visited next
	began       int64 // when the first was last visited
	until       int64
}

// NewNewsroom ignores a side that is not Followed.
func NewNewsroom(process string, delaysSince func(at int64) *pause.Delays, sides ...Side) *Newsroom {
	n := &Newsroom{process: process, delaysSince: delaysSince}
	for _, side := range sides {
		if followed, ok := side.(Followed); ok {
			n.sources = append(n.sources, followed.PieceSources()...)
		}
	}
	return n
}

// steps returns how many calls of Take visit all sources.
func (n *Newsroom) steps() int {
	const sourcesPerStep, mostSteps = 256, 16
	return min(1+len(n.sources)/sourcesPerStep, mostSteps)
}

// Every returns the time between two calls of Take, if all sources are to be visited once in round.
func (n *Newsroom) Every(round time.Duration) time.Duration { return round / time.Duration(n.steps()) }

// Take returns the next News.
func (n *Newsroom) Take(now int64) News {
	const revisedWithin = int64(time.Second) // a delay may yet get longer, or another cause
	news := News{Process: n.process, Delays: n.delaysSince(n.until - revisedWithin)}
	if n.next == 0 {
		n.began = now
	}
	end := min(len(n.sources), n.next+len(n.sources)/n.steps()+1)
	for _, source := range n.sources[n.next:end] {
		source.TakePiece(now, &news.Pieces)
	}
	if n.next = end; end == len(n.sources) {
		n.next, n.until = 0, n.began
	}
	news.Until = n.until
	return news
}
