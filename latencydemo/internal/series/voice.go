package series

import (
	"time"

	"felix/internal/cli"
)

// voice prints what a running trial has to say. Its methods never wait for stderr, which a stopped terminal or a full pipe can
// block for hours.
type voice struct {
	lines  chan func()
	status chan string // the latest that has not been drawn
	quit   chan struct{}
	done   chan struct{}
}

func startVoice(live *cli.Live) *voice {
	const room = 4096 // for the lines of a day
	v := &voice{lines: make(chan func(), room), status: make(chan string, 1), quit: make(chan struct{}), done: make(chan struct{})}
	go func() {
		defer close(v.done)
		for drawn := false; ; {
			select {
			case write := <-v.lines:
				write()
			case text := <-v.status:
				live.Show(text)
				drawn = true
			case <-v.quit:
				if drawn {
					live.Show("")
				}
				for len(v.lines) > 0 {
					(<-v.lines)()
				}
				return
			}
		}
	}()
	return v
}

// say queues the writing of a line, unless too many are waiting.
func (v *voice) say(write func()) {
	select {
	case v.lines <- write:
	default:
	}
}

// show replaces the status line. Only one goroutine may call it.
func (v *voice) show(text string) {
	select {
	case <-v.status:
	default:
	}
	v.status <- text
}

// close removes the status line and prints the lines that are waiting, but keeps the result back only for a moment.
func (v *voice) close() {
	const patience = time.Second
	close(v.quit)
	select {
	case <-v.done:
	case <-time.After(patience):
	}
}
