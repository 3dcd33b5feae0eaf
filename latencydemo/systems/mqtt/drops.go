package mqtt

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"felix/latencydemo/driver"
)

// mosquitto renews its statistics together, a second after each sys_interval. It sends the uptime first, and then the values that
// have changed. Before version 2.0.16, it retains each for only a minute.

const (
	// renewalTime is allowed for the values that follow an uptime, which Nagle's algorithm delays.
	renewalTime = 500 * time.Millisecond
	// shortestInterval is the time between two renewals with sys_interval 1.
	shortestInterval = 2 * time.Second
)

// dropWatch is a connection that stays subscribed to the statistics.
type dropWatch struct {
	*conn
	uptimes chan struct{} // gets a value for the retained uptime, and for the next
	ended   atomic.Bool

	mu               sync.Mutex
	previous, latest statistics
	counted          bool // a count has arrived
	before, count    uint64
	clients          map[string]driver.Told[int64] // by topic
}

// statistics are those of one renewal.
type statistics struct {
	at       time.Time
	uptime   time.Duration
	dropRate float64 // a minute, as a moving average
	heap     int64   // bytes; 0 unless told
	fresh    bool    // they were not retained
}

// WatchDrops implements driver.DropWatcher.
func (m system) WatchDrops(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.DropWatch, error) {
	if t.Facts != nil && t.Facts.Server == "" {
		return nil, fmt.Errorf("%w: no message on %s", driver.ErrUnknown, sysVersion)
	}
	w, err := dialDropWatch(ctx, t, s)
	if err != nil {
		return nil, err
	}
	// A run that was interrupted has not waited for the count of its drops, which must not pass for those of this one.
	if room := m.MaxBacklog(t); t.UsersServer && int64(t.Case.Backlog) > room {
		w.awaitRenewal(ctx, shortestInterval+renewalTime)
	}
	return w, nil
}

// dialDropWatch also subscribes to the further topics.
func dialDropWatch(ctx context.Context, t *driver.Trial, s *driver.Server, further ...string) (_ *dropWatch, err error) {
	w := &dropWatch{uptimes: make(chan struct{}, 2), clients: map[string]driver.Told[int64]{}}
	if w.conn, err = dial(ctx, t, s, connHooks{onMessage: w.take, onEnd: func(error) { w.ended.Store(true) }, idle: true}); err != nil {
		return nil, err
	}
	if err := w.subscribe(ctx, retainedTime(t, s), isMosquitto(t), further); err != nil {
		w.Close()
		return nil, fmt.Errorf("%w: %w", driver.ErrUnknown, err)
	}
	return w, nil
}

// revived returns w or, if its connection has ended, a watch that takes its place. After an error it returns w, for another attempt.
func (w *dropWatch) revived(ctx context.Context, t *driver.Trial, s *driver.Server, further ...string) (*dropWatch, error) {
	if !w.ended.Load() {
		return w, nil
	}
	next, err := dialDropWatch(ctx, t, s, further...)
	if errors.Is(err, driver.ErrLogin) {
		return w, err
	}
	if err != nil {
		return w, errors.New(err.Error()) // without driver.ErrUnknown, since the server has told before
	}
	w.Close()
	return next, nil
}

// awaitRenewal waits for the next statistics, and counts the drops from there.
func (w *dropWatch) awaitRenewal(ctx context.Context, within time.Duration) {
	if w.awaitUptime(ctx, within) {
		w.awaitUptime(ctx, renewalTime)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.before = w.count
	}
}

// subscribe asks for the uptime last, so that the other retained values have come when it does.
func (w *dropWatch) subscribe(ctx context.Context, patience time.Duration, countMayExpire bool, further []string) error {
	topics := []string{sysDropped, sysUptime}
	if countMayExpire {
		topics = []string{sysDropped, sysDropRate, sysUptime}
	}
	for _, topic := range slices.Concat(further, topics) {
		if err := w.subscribeTo(ctx, topic, 0, sendRetained); err != nil {
			return err
		}
	}
	if !w.awaitUptime(ctx, patience) {
		return fmt.Errorf("no message on %s within %v", sysUptime, patience)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.counted && !countMayExpire {
		return fmt.Errorf("no message on %s", sysDropped)
	}
	return nil
}

func (w *dropWatch) awaitUptime(ctx context.Context, within time.Duration) (came bool) {
	select {
	case <-w.uptimes:
		return true
	case <-time.After(within):
	case <-ctx.Done():
	}
	return false
}

func (w *dropWatch) take(topic, payload []byte) {
	value, err := strconv.ParseFloat(strings.TrimSuffix(string(payload), " seconds"), 64)
	if isCount := 0 <= value && value < math.MaxInt64; err != nil || !isCount {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	switch string(topic) {
	case sysUptime:
		w.previous = w.latest
		w.latest.fresh = !w.previous.at.IsZero()
		w.latest.at, w.latest.uptime = time.Now(), time.Duration(value)*time.Second
		select {
		case w.uptimes <- struct{}{}:
		default:
		}
	case sysOffline, sysSessions, sysConnected, sysStored, sysRetained:
		w.clients[string(topic)] = driver.Known(int64(value))
	case sysHeap:
		w.latest.heap = int64(value)
	case sysDropRate:
		w.latest.dropRate = value
	case sysDropped:
		w.count = uint64(value)
		switch {
		case w.latest.at.IsZero(): // it was retained
			w.before = w.count
		case !w.counted && w.latest.dropRate > w.previous.dropRate: // the count before it has expired
			w.before = w.count - min(w.count, dropsBetween(w.previous, w.latest))
		}
		w.counted = true
	}
}

// dropsBetween undoes one step of the moving average, whose two decimals are enough for an exact result.
func dropsBetween(from, to statistics) uint64 {
	minutes := max(time.Second, to.uptime-from.uptime).Minutes()
	decay := math.Exp(-minutes)
	return uint64(math.Round((to.dropRate - decay*from.dropRate) / (1 - decay) * minutes))
}

func (w *dropWatch) Dropped() (n uint64, age time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.count - min(w.count, w.before), time.Since(w.complete().at)
}

// complete returns the latest statistics of which all values have had time to arrive. w must be locked.
func (w *dropWatch) complete() statistics {
	if time.Since(w.latest.at) < renewalTime && !w.previous.at.IsZero() {
		return w.previous
	}
	return w.latest
}

// dropsAlready reports whether the server has dropped messages in the last minutes.
func (w *dropWatch) dropsAlready() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.latest.dropRate >= 1
}

// stored returns how many messages the server holds.
func (w *dropWatch) stored() driver.Told[int64] {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.clients[sysStored]
}

// hasEmptyQueues reports whether the server is known to hold no messages but the retained ones.
func (w *dropWatch) hasEmptyQueues() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	stored, toldStored := w.clients[sysStored].Get()
	retained, toldRetained := w.clients[sysRetained].Get()
	return toldStored && toldRetained && stored <= retained
}

var offlineUntold = driver.Unknown[int64]("$SYS does not tell who is offline")

// offline returns the number of offline sessions. If that has expired, it follows from two others, which this connection has changed.
func (w *dropWatch) offline() driver.Told[int64] {
	w.mu.Lock()
	defer w.mu.Unlock()
	if count, told := w.clients[sysOffline]; told {
		return count
	}
	sessions, toldSessions := w.clients[sysSessions].Get()
	connected, toldConnected := w.clients[sysConnected].Get()
	if !toldSessions || !toldConnected {
		return offlineUntold
	}
	return driver.Known(max(0, sessions-connected))
}
