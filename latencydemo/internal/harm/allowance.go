package harm

import (
	"context"
	"fmt"
	"time"

	"felix/internal/cli"
	"felix/internal/record/finding"
	"felix/internal/small/phrase"
)

// Publishers draw on an allowance, which each look renews. Polling alone would not do: a flood fills 10 MB between two polls.

const (
	lookEvery   = 2 * time.Second // for the writes of others
	lookTimeout = 10 * time.Second
)

// Take reports whether n more messages may be published now. It never blocks. If it returns false, call Await.
func (g *Guard) Take(n int64) bool {
	taken := g.taken.Add(n)
	if taken > g.allowed.Load() {
		g.taken.Add(-n)
		return false
	}
	if taken >= g.renewAt.Load() {
		g.renewAt.Store(unlimited)
		select {
		case g.due <- struct{}{}:
		default:
		}
	}
	return true
}

// Settle notes that the server has answered for n messages or, without acks, that they are written.
func (g *Guard) Settle(n int64) { g.settled.Add(n) }

// Deliver notes that n more messages have reached all their subscribers, which have now received so many in all.
func (g *Guard) Deliver(n, received int64) {
	g.delivered.Add(n)
	g.received.Store(received)
}

// deliveredSoFar allows for duplicates, which the subscribers may have counted.
func (g *Guard) deliveredSoFar() int64 { return min(g.delivered.Load(), g.taken.Load()) }

// lacking returns how many deliveries the subscribers may have missed. The publishers of another process may have sent any number.
func (g *Guard) lacking() int64 {
	received, taken := g.received.Load(), g.taken.Load()
	if taken == 0 {
		return unlimited
	}
	return max(0, taken*int64(g.load.Fanout)-received)
}

// Await is Take for a publisher that has been held back since the given time. It asks the servers again for a moment. If it
// returns false, ctx is done or Err says why the load must end.
func (g *Guard) Await(ctx context.Context, n int64, since time.Time) bool {
	const pause = 2 * time.Millisecond
	g.awaiting.Lock()
	defer g.awaiting.Unlock()
	for looks := 0; g.Err() == nil && ctx.Err() == nil; looks++ {
		now := time.Now()
		g.waited += min(now.Sub(since), now.Sub(g.waitedUntil)) // publishers that wait together count once
		g.waitedUntil = now
		switch {
		case g.waited > g.patience():
			g.stop()
		case g.Take(n):
			return true
		default:
			time.Sleep(time.Duration(looks) * pause)
			g.look(ctx)
		}
	}
	return false
}

// patience is how long the publishers may have waited in all. With more, the guard would set the figures of the run.
func (g *Guard) patience() time.Duration {
	const hiccup, shareOfRun = 250 * time.Millisecond, 100
	return hiccup + time.Since(g.began)/shareOfRun
}

// Err returns a *cli.UsageError once the guard has stopped the load, and otherwise nil.
func (g *Guard) Err() error {
	if err := g.stopped.Load(); err != nil {
		return err
	}
	return nil
}

func (g *Guard) stop() {
	g.looking.Lock()
	defer g.looking.Unlock()
	p, code := g.tightest, finding.CodeNoRoom
	if p.room != nil && p.Vacant { // whose subscriber may be gone before another process looks
		code = finding.CodeHarmed
	}
	why, hint := p.whyStopped(g.load)
	g.allowed.Store(0)
	g.stopped.Store(&cli.UsageError{
		Err:  code.Errorf("%s: %sthe load was stopped after %s, %s", code, p.Label, phrase.Count(g.taken.Load(), "message"), why),
		Hint: hint,
	})
}

func (p place) whyStopped(l Load) (why, hint string) {
	if p.room == nil {
		return "because the server does not tell its free memory or disk, so that it may " + p.small.bound(l), p.small.hint()
	}
	why = fmt.Sprintf("before it could %s: %s has %s left, too little for what may be under way%s",
		p.threat(), p.Name, p.amount(float64(p.Free)), p.caveat())
	hint = p.hint(phrase.Either(p.Frees, "give a --rate that all readers can follow", "publish less, with --warmup and --total"))
	switch {
	case p.Vacant:
		why, hint = "because "+p.harm(), "try again when they have left; or "+accept
	case p.harmed():
		why = "because " + p.Name + " was full"
	case len(p.open) > 0:
		why, hint = "because the bench cannot rule out that "+p.open[0].Text, p.open.hint()
	case p.OnlyBench && p.err == nil:
		why = "because it would turn " + p.Name + " over faster than the bench can look for the messages of others"
		hint = p.hint("give a lower --rate and a smaller --batch") + "; or " + accept
	case p.Unknown != "":
		why = fmt.Sprintf("before it could %s: %s", p.threat(), p.whyUnknown())
	case p.err != nil:
		why = fmt.Sprintf("because the server no longer told how full %s is: %v", p.Name, p.err)
	}
	return why, hint
}

func (g *Guard) watch(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.due:
		case <-time.After(lookEvery):
		}
		g.look(ctx)
	}
}

// look asks every site, and sets the allowance. A site that does not answer keeps what it has allowed before.
func (g *Guard) look(ctx context.Context) {
	g.looking.Lock()
	defer g.looking.Unlock()
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	allowed, watched := int64(unlimited), int64(unlimited)
	for _, s := range g.sites {
		s.look(ctx, g.load, g.settled.Load(), g.deliveredSoFar(), g.lacking)
		if s.small != nil {
			if most := s.small.allowance(g.deliveredSoFar()); most < allowed {
				allowed, g.tightest = most, place{site: s}
			}
		}
		for _, r := range s.rooms {
			watched = min(watched, r.watchedEvery())
			if most := g.allowanceIn(place{s, r}); most < allowed {
				allowed, g.tightest = most, place{s, r}
			}
		}
	}
	if g.Err() == nil {
		const renewAfter = 4 // a quarter, so that the answer comes before the rest is used up
		taken := g.taken.Load()
		g.allowed.Store(allowed)
		g.renewAt.Store(taken + min(watched, (allowed-taken)/renewAfter))
	}
}

func (g *Guard) allowanceIn(p place) int64 {
	switch {
	case p.harmed():
		return 0
	case !p.limitsLoad() && (!p.OnlyBench || p.AllowUnchecked):
		return unlimited
	}
	paidFor := p.counted(p.Age).reached
	if g.load.Unconfirmed {
		paidFor = max(p.counted(p.Age+socketTime).reached, p.counted(p.Age).delivered)
	}
	if p.OnlyBench {
		return min(paidFor+p.turnsOverAfter(g.load.Batch), unlimited)
	}
	if p.FreedByDelivery && p.err == nil && len(p.open) == 0 { // or else the figure would grow older without a bound
		paidFor = max(paidFor, g.deliveredSoFar())
	}
	return p.allowance(paidFor, g.load.Batch)
}
