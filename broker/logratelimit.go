package broker

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"
)

// warnings is a rate-limited log for client errors, so that misbehaving clients cannot flood the
// broker's log. For each message text it logs the first maxLogged warnings of a period,
// and then one summary line with the number of suppressed warnings.
type warnings struct {
	log       *slog.Logger
	maxLogged int // Config.LogRepeats

	mu      sync.Mutex
	periods map[string]*warningPeriod // by text
}

// A warningPeriod counts the warnings with one text during periodDuration, starting at the first
// such warning.
type warningPeriod struct {
	logged     int         // warnings that were logged
	suppressed int         // warnings that were only counted
	lastArgs   []any       // arguments of the last suppressed warning
	timer      *time.Timer // calls endPeriod
}

const periodDuration = 10 * time.Second

// warn logs a warning about a client, unless the rate limit for its text has been reached. text
// must be one of a few fixed strings; details belong in args.
func (b *Broker) warn(text string, args ...any) { b.warnings.add(text, args) }

// add logs the warning, or only counts it if its text has reached the limit for this period.
func (w *warnings) add(text string, args []any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.periods[text]
	if p == nil {
		p = w.startPeriod(text)
	}
	if p.logged < w.maxLogged {
		p.logged++
		w.log.Warn(text, args...)
		return
	}
	p.suppressed++
	p.lastArgs = args
}

// startPeriod starts a period for a text that has none. The caller must hold w.mu.
func (w *warnings) startPeriod(text string) *warningPeriod {
	if w.periods == nil {
		w.periods = make(map[string]*warningPeriod)
	}
	timer := time.AfterFunc(periodDuration, func() { w.endPeriod(text) })
	p := &warningPeriod{timer: timer}
	w.periods[text] = p
	return p
}

// endPeriod ends the period of a text and logs the number of suppressed warnings, if any.
func (w *warnings) endPeriod(text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.periods[text]
	if p == nil {
		return // close and the timer have both called endPeriod
	}
	delete(w.periods, text)
	p.timer.Stop()
	if p.suppressed > 0 {
		args := []any{"repeated", p.suppressed, "within", periodDuration}
		args = append(args, p.lastArgs...)
		w.log.Warn(text, args...)
	}
}

// close ends the periods of all texts, in alphabetical order.
func (w *warnings) close() {
	w.mu.Lock()
	texts := slices.Sorted(maps.Keys(w.periods))
	w.mu.Unlock()
	for _, text := range texts {
		w.endPeriod(text)
	}
}
