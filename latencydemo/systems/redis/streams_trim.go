package redis

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/redis/resp"
)

// keptEntries returns the length at which maxlen=auto keeps each stream. Up to that, a final read sees every message.
func keptEntries(c *driver.Case, room int64) int64 {
	const entryOverhead = 32 // about what the server adds to a payload
	keptBytes := int64(256 << 20)
	if room > 0 {
		keptBytes = min(keptBytes, room/4)
	}
	return max(1, keptBytes/int64(c.AllStreams()*(c.MessageBytes()+entryOverhead)))
}

// trimmer keeps the trial's own streams from filling the server. Unlike MAXLEN, it removes no entry that a group still needs,
// so a slow subscriber misses nothing. It connects only when a stream has grown too long, and so costs a short run nothing.
type trimmer struct {
	server  *driver.Server
	kept    int64
	unread  bool                     // the trial has no subscribers, so a group of its own is left from the check of the server
	shared  bool                     // others may write to the streams
	onPath  bool                     // the middle may read without a group, so only the far end shows what it no longer needs
	retries map[string]*time.Timer   // by key; they belong to the goroutine that trims
	added   map[string]*atomic.Int64 // by key
	due     chan string              // keys
}

func newTrimmer(trial *driver.Trial, s *driver.Server, kept int64) *trimmer {
	t := &trimmer{server: s, kept: kept, unread: trial.Case.Subscribers() == 0, shared: trial.InUse && s.StreamsNamed}
	t.added, t.due = map[string]*atomic.Int64{}, make(chan string, len(s.Streams))
	t.onPath, t.retries = trial.End != driver.BothEnds, map[string]*time.Timer{}
	for _, key := range s.Streams {
		t.added[key] = new(atomic.Int64)
	}
	return t
}

// count notes that n entries are being added to a stream. It never blocks.
func (t *trimmer) count(key string, n int) {
	const steps = 256 // of the kept length: the server serves nobody else while it trims
	step, added := max(1, t.kept/steps), t.added[key].Add(int64(n))
	if added > t.kept && added/step != (added-int64(n))/step {
		t.schedule(key)
	}
}

func (t *trimmer) schedule(key string) {
	select {
	case t.due <- key:
	default: // the next turn removes more
	}
}

// retry gives a stream another turn soon, even if the publishers add nothing because they wait for room.
func (t *trimmer) retry(key string) {
	const pause = 50 * time.Millisecond
	if t.retries[key] == nil {
		t.retries[key] = time.AfterFunc(pause, func() { t.schedule(key) })
	}
	t.retries[key].Reset(pause)
}

// start trims in the background until stop is called.
func (t *trimmer) start() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for key, ok := t.next(ctx); ok; key, ok = t.next(ctx) {
			// Prepare has checked the rights, and the publishers report a server that has failed. The next turn tries again.
			_ = inDatabase(ctx, t.server, func(c *resp.Client) error {
				for ; ok; key, ok = t.next(ctx) {
					if err := t.trim(ctx, c, key); err != nil {
						return err
					}
				}
				return nil
			})
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// next waits for a stream that is due. ok is false if ctx is done.
func (t *trimmer) next(ctx context.Context) (key string, ok bool) {
	select {
	case key = <-t.due:
		return key, true
	case <-ctx.Done():
		return "", false
	}
}

// trim removes the oldest entries beyond the kept length, as far as every group has acknowledged them. The groups of others count
// too, such as that of a program which copies the stream. It stops at the first entry of others, and on a path at the first
// that the far end has not got past.
func (t *trimmer) trim(ctx context.Context, c *resp.Client, key string) error {
	groups, err := askGroups(ctx, c, key)
	isOwner := func(g groupInfo) bool { return g.name == ownerGroup(t.server) }
	if err != nil || t.server.StreamsNamed && !slices.ContainsFunc(groups, isOwner) { // the stream is the user's
		return err
	}
	needsNothing := func(g groupInfo) bool {
		return isOwner(g) || t.unread && isOwnGroup(t.server, g)
	}
	groups = slices.DeleteFunc(groups, needsNothing)
	commands := [][]string{{"XLEN", key}}
	needed := []entryID{{ms: math.MaxInt64}}
	for _, g := range groups {
		needed = append(needed, g.delivered)
		if g.pending > 0 {
			commands = append(commands, []string{"XPENDING", key, g.name})
		}
	}
	replies := c.Pipeline(ctx, commands...)
	length, err := replies[0].Int()
	if err != nil || length <= t.kept {
		return err
	}
	for _, reply := range replies[1:] {
		pending, oldest, err := pendingIn(reply)
		if err != nil {
			return err
		}
		if pending > 0 {
			needed = append(needed, oldest)
		}
	}
	oldestNeeded, surplus := slices.MinFunc(needed, entryID.compare).String(), length-t.kept
	removable := new(atomic.Int64)
	if t.server.Removable != nil {
		removable = &t.server.Removable[slices.Index(t.server.Streams, key)]
	}
	if passed := removable.Load(); t.onPath && passed < surplus {
		t.retry(key)
		if surplus = passed; surplus <= 0 {
			return nil
		}
	}
	if t.shared {
		if surplus, _, err = leadingOwnEntries(ctx, c, t.server, key, oldestNeeded, surplus); surplus == 0 { // which XTRIM takes for no limit
			return err
		}
	}
	removed, err := trimBelow(ctx, c, key, oldestNeeded, surplus)
	if err != nil { // only the reply may be lost
		removed = surplus
	}
	removable.Add(-removed)
	return err
}
