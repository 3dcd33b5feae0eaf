package harm

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/cli"
	"felix/internal/record/finding"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
)

// Guard watches the servers of one trial. Call Admit before anything is published, Take and Settle for each batch, and Close at
// the end.
type Guard struct {
	load  Load
	began time.Time

	// These count messages.
	taken     atomic.Int64
	settled   atomic.Int64
	delivered atomic.Int64
	allowed   atomic.Int64 // the limit of taken
	renewAt   atomic.Int64 // the value of taken that calls for another look

	received atomic.Int64 // by all subscribers together

	due          chan struct{} // asks for that look
	stopWatching context.CancelFunc
	watching     sync.WaitGroup
	stopped      atomic.Pointer[cli.UsageError] // why the load must end

	awaiting    sync.Mutex // held during Await
	waited      time.Duration
	waitedUntil time.Time

	looking  sync.Mutex // held during a look
	sites    []*site
	tightest place // the room that has set allowed; it has none if the site's smallLoad has
}

type place struct {
	*site
	*room
}

// NewGuard takes a first look at the sites, and goes on watching them. ctx limits only that look.
func NewGuard(ctx context.Context, load Load, sites ...Site) *Guard {
	g := &Guard{load: load, began: time.Now(), due: make(chan struct{}, 1)}
	for _, s := range sites {
		g.sites = append(g.sites, &site{Site: s, byKey: map[roomKey]*room{}})
	}
	g.look(ctx)
	ctx, g.stopWatching = context.WithCancel(context.WithoutCancel(ctx))
	g.watching.Go(func() { g.watch(ctx) })
	return g
}

// Admit returns a *cli.UsageError if the load cannot fit, or else for the doubts that the user has not accepted. Otherwise it returns
// what the user should know before the load.
func (g *Guard) Admit() (notices finding.Findings, err error) {
	g.looking.Lock()
	defer g.looking.Unlock()
	for _, s := range g.sites {
		for _, r := range s.rooms {
			if r.refuses(g.load) {
				return nil, g.refusal(place{s, r})
			}
		}
	}
	for _, s := range g.sites {
		if s.lostConnection() && !s.AllowUnchecked { // no doubt about the load: it could not run either
			return nil, cli.Usagef("try again when the server answers; it may limit its connections",
				"%sask the server for its free memory and disk space: %w", s.Label, s.err)
		}
		accepted, err := s.admit(g.load)
		if err != nil {
			return nil, err
		}
		notices = append(notices, accepted...)
	}
	return notices, nil
}

// admit decides on the doubts. A refusal names those about free space only if the load is not small.
func (s *site) admit(l Load) (finding.Findings, error) {
	doubts := s.allDoubts()
	switch {
	case s.small != nil && len(doubts) == 0:
		return s.small.admit(l)
	case s.small != nil && !s.small.holds(l):
		doubts = slices.Concat(doubts, s.small.doubts)
	}
	return doubts.Admit(s.AllowUnchecked)
}

// WayOut returns the hint of the first named stream that has a limit, which tells how to measure its twin, or "". g may be nil.
func (g *Guard) WayOut() string {
	if g == nil {
		return ""
	}
	g.looking.Lock()
	defer g.looking.Unlock()
	for _, r := range g.sites[0].rooms {
		if r.WhenFull == driver.DropsOld {
			return r.Hint
		}
	}
	return ""
}

// NeedsDeliveries reports whether a room depends on the calls of Deliver.
func (g *Guard) NeedsDeliveries() bool {
	g.looking.Lock()
	defer g.looking.Unlock()
	depends := func(r *room) bool {
		ofClients := r.WhenFull == driver.CutsOffReaders || r.WhenFull == driver.EvictsClients
		fillsInSocketTime := g.load.Unconfirmed && ofClients // their buffers are that small
		return r.CountsOwn || r.limitsLoad() && (fillsInSocketTime || r.FreedByDelivery && r.Age > 0)
	}
	return slices.ContainsFunc(g.sites, func(s *site) bool { return s.small != nil && s.small.freed || slices.ContainsFunc(s.rooms, depends) })
}

func (g *Guard) refusal(p place) error {
	if p.Unknown != "" {
		return &cli.UsageError{Err: finding.CodeNoRoom.Errorf("%sthe load could %s: %s", p.Label, p.threat(), p.whyUnknown()), Hint: p.Hint}
	}
	smaller := phrase.Either(p.PerConn > 0, "make room, or use fewer clients", "make room")
	if fit := p.messagesIn(p.usable - int64(g.load.Conns)*p.PerConn); p.Frees && fit >= smallestRun {
		smaller = fmt.Sprintf("keep --backlog and --batch below %s", phrase.Count(fit, "message"))
	} else if fit >= smallestRun {
		smaller = fewerThan(fit)
	}
	return &cli.UsageError{
		Err: finding.CodeNoRoom.Errorf("%sthe load would %s: it needs at least %s, and %s can spare %s%s",
			p.Label, p.threat(), p.amount(p.need(g.load)), p.Name, p.amount(float64(p.usable)), p.caveat()),
		Hint: p.hint(smaller),
	}
}

const smallestRun = 20 // messages

func fewerThan(fit int64) string {
	return fmt.Sprintf("publish fewer than %s, as with --warmup %d --total %d", phrase.Count(fit, "message"), fit/10, fit/2)
}

// Close takes a last look, and returns what the servers have counted since the first.
func (g *Guard) Close(ctx context.Context) (found finding.Findings) {
	g.stopWatching()
	g.watching.Wait()
	g.look(ctx)
	for _, s := range g.sites {
		s.Survey.Close()
		for _, r := range s.rooms {
			if r.harmed() {
				found = append(found, finding.CodeHarmed.Reason("harmed: %s%s", s.Label, r.harm()).Counting(r.Overflowed, 0))
			}
		}
		if found = append(found, s.allDoubts().warnings()...); s.small != nil && s.small.holds(g.load) {
			found = append(found, s.small.warning(g.load))
		}
	}
	if g.waited >= time.Millisecond && g.Err() == nil {
		found = append(found, finding.CodeNoRoom.Warning(
			"free space was so short that the bench held its publishers back for %s in all", phrase.Duration(int64(g.waited))))
	}
	return found
}
