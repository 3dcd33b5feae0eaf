package client

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

const (
	// lossLogPeriod is the least time between two lines about the same loss.
	lossLogPeriod = 10 * time.Second
	// maxOpenLosses bounds the lines of a period. Further losses are summed up without their stream and reason.
	maxOpenLosses = 16
)

// A loss is the subject of a warning. Only text is required.
type loss struct {
	text       string
	stream     Scope
	checkpoint checkpoint
	reason     string
}

// A checkpoint is a queue that can drop messages, as docs/reference/broker.md numbers them.
type checkpoint struct{ number, settings string }

var (
	checkpointIngress = checkpoint{"3 or 4", "pub_ingress_wait, pub_queue_depth"}
	checkpointQueue   = checkpoint{"5", "subscriber_queue_policy, subscriber_queue_capacity"}
	checkpointWriter  = checkpoint{"6", "subscriber_lane_queue_policy, subscriber_lane_queue_depth"}
	checkpointClient  = checkpoint{"7", "SubQueuePolicy, SubQueueCapacity"}
	// checkpointUnnamed stands in where a broker sends no notices.
	checkpointUnnamed = checkpoint{"5 or 6", "subscriber_queue_policy, subscriber_lane_queue_policy"}
)

// lossLog logs the first loss of a kind at once, and sums up the later ones once a period. It is safe for
// concurrent use.
type lossLog struct {
	logger *slog.Logger

	mu   sync.Mutex
	open map[loss]*lossPeriod
	told map[loss]bool // by addOnce
}

// A lossPeriod counts what has happened since the last line about a loss.
type lossPeriod struct {
	repeats, messages uint64
	timer             *time.Timer
}

// add records a loss of so many messages, which may be none.
func (l *lossLog) add(what loss, messages uint64) {
	if !l.logger.Enabled(context.Background(), slog.LevelWarn) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.open[what]
	if p == nil && len(l.open) >= maxOpenLosses {
		what.stream, what.reason = Scope{}, ""
		p = l.open[what]
	}
	if p == nil {
		l.beginPeriod(what)
		l.write(what, 0, messages)
		return
	}
	p.repeats++
	p.messages += messages
}

// addOnce logs a loss that goes on until the application is mended, unless it has done so before.
func (l *lossLog) addOnce(what loss) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.told[what] || len(l.told) >= maxReasons {
		return
	}
	if l.told == nil {
		l.told = map[loss]bool{}
	}
	l.told[what] = true
	l.write(what, 0, 0)
}

// beginPeriod holds back further lines about a loss. The caller holds l.mu.
func (l *lossLog) beginPeriod(what loss) {
	if l.open == nil {
		l.open = map[loss]*lossPeriod{}
	}
	l.open[what] = &lossPeriod{timer: time.AfterFunc(lossLogPeriod, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.endPeriod(what) {
			l.beginPeriod(what)
		}
	})}
}

// endPeriod logs what was held back, and reports whether there was anything. The caller holds l.mu.
func (l *lossLog) endPeriod(what loss) bool {
	p := l.open[what]
	if p == nil { // flush came before the timer
		return false
	}
	delete(l.open, what)
	p.timer.Stop()
	if p.repeats > 0 {
		l.write(what, p.repeats, p.messages)
	}
	return p.repeats > 0
}

// flush logs everything that was held back, and stops the timers.
func (l *lossLog) flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for what := range l.open {
		l.endPeriod(what)
	}
}

func (l *lossLog) write(what loss, repeats, messages uint64) {
	var attrs []slog.Attr
	addIf := func(known bool, more ...slog.Attr) {
		if known {
			attrs = append(attrs, more...)
		}
	}
	addIf(what.stream != Scope{}, slog.String("stream", what.stream.String()))
	addIf(messages > 0, slog.Uint64("messages", messages))
	addIf(repeats > 0, slog.Uint64("repeated", repeats))
	addIf(what.checkpoint != checkpoint{},
		slog.String("checkpoint", what.checkpoint.number), slog.String("settings", what.checkpoint.settings))
	addIf(what.reason != "", slog.String("reason", what.reason))
	l.logger.LogAttrs(context.Background(), slog.LevelWarn, what.text, attrs...)
}
