// Package asking asks the nodes of a server about themselves during a trial. It decides when to ask, and which of their answers can
// be believed.
package asking

import (
	"context"
	"errors"
	"sync"
	"time"

	"felix/latencydemo/driver"
)

// answerTimeout ends a question that gets no answer. The next one may.
const answerTimeout = 30 * time.Second

// Node is a source, with what the Asker must know about it.
type Node struct {
	Source driver.Source
	// Unverified says that the answers may be about another process than the server, such as an exporter.
	Unverified bool
	Addr       string // to which the source connects over TCP; may be empty
}

// Asker asks each node from a goroutine of its own. Call Start, Begin, End and Stop in this order. Begin and End may be left out.
type Asker struct {
	nodes  []*questioner
	cancel context.CancelFunc
	ended  sync.WaitGroup
}

// Start begins to ask. The answers before Begin only show what a question costs. now is the clock of the trial.
func Start(nodes []Node, now func() int64) *Asker {
	ctx, cancel := context.WithCancel(context.Background())
	a := &Asker{cancel: cancel}
	for _, node := range nodes {
		q := &questioner{Node: node, now: now, edges: make(chan edge, 2)}
		q.ledger.Source, q.ledger.Unverified = node.Source.Name(), node.Unverified
		if admin := node.Source.Admin(); admin != nil {
			q.ledger.AdminHost = admin.Host
		}
		a.nodes = append(a.nodes, q)
		a.ended.Go(func() { q.run(ctx) })
	}
	return a
}

// Begin takes the answers from which the figures count, between the warm-up and a measurement of about the given length.
func (a *Asker) Begin(ctx context.Context, planned time.Duration) {
	a.askAll(ctx, patienceFor(planned), true)
}

// End takes the last answers, after a measurement of the given length.
func (a *Asker) End(ctx context.Context, measured time.Duration) {
	a.askAll(ctx, patienceFor(measured), false)
}

// patienceFor returns how long a measurement may wait for an answer at each of its ends.
func patienceFor(measurement time.Duration) time.Duration {
	const share, least, most = 10, 100 * time.Millisecond, 5 * time.Second
	return min(max(measurement/share, least), most)
}

// edge asks for a question at one end of the measurement.
type edge struct {
	begins   bool
	deadline time.Time
	done     chan struct{}
}

func (a *Asker) askAll(ctx context.Context, patience time.Duration, begins bool) {
	deadline := time.Now().Add(patience)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	var pending []chan struct{}
	for _, q := range a.nodes {
		e := edge{begins, deadline, make(chan struct{})}
		q.edges <- e
		pending = append(pending, e.done)
	}
	for _, done := range pending {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

// Stop ends the asking without waiting for an answer, and returns what each node has told.
func (a *Asker) Stop() []Account {
	a.cancel()
	a.ended.Wait()
	var accounts []Account
	for _, q := range a.nodes {
		accounts = append(accounts, q.ledger.Account)
	}
	return accounts
}

// questioner asks one node.
type questioner struct {
	Node
	now   func() int64
	edges chan edge

	mu     sync.Mutex // guards these two against TakeNews
	ledger ledger
	told   struct{ steps, events, costly int64 } // the ends of those that it has returned

	pace      pace
	backoff   backoff
	measuring bool
	answered  bool // at least once
	pinged    bool
	lastEnded int64 // the question before, or the warm-up
	over      bool  // no further question is to be asked
}

func (q *questioner) run(ctx context.Context) {
	defer q.Source.Close()
	due := time.NewTimer(0)
	defer due.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case e := <-q.edges:
			q.atEdge(ctx, e)
		case <-due.C:
			if len(q.edges) == 0 { // an edge that waits would make this question its own
				q.ask(ctx)
			}
		}
		if due.Stop(); !q.over {
			due.Reset(max(q.pace.pause(q.measuring), q.backoff.pause))
		}
	}
}

// atEdge asks only if the answer can come in time. A later one would load the server during the measurement.
func (q *questioner) atEdge(ctx context.Context, e edge) {
	defer close(e.done)
	if e.begins {
		q.lastEnded = q.now()
	}
	q.measuring = true
	if !q.over && !q.backoff.strict && time.Until(e.deadline) > q.pace.usual() {
		q.ask(ctx)
	}
	q.over = q.over || !e.begins
}

func (q *questioner) ask(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	asked := Span{From: q.now()}
	report, err := q.Source.Ask(limited)
	asked.To = q.now()
	stopped := ctx.Err() != nil && err != nil
	// A node that has answered or refused before and now hangs says nothing about the cost of a question.
	if err == nil || limited.Err() != nil && !q.answered && !q.backoff.refused && (!stopped || q.pace.usual() == 0) {
		q.pace.note(time.Duration(asked.Length()), report.Bytes)
	}
	if !q.pinged && err == nil && q.pace.least() >= noticeable {
		q.pace.roundTrip, q.pinged = q.roundTrip(limited), true
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.ledger.Cost = q.pace.least()
	slowUselessPage := isRefusal(err) && !q.answered && q.ledger.AdminHost != "" && asked.Length() >= int64(noticeable)
	if slowUselessPage || q.pace.least() >= noticeable && asked.Length() <= 2*int64(q.pace.usual()) {
		q.ledger.Costly = append(q.ledger.Costly, asked)
	}
	switch {
	case stopped:
	case err != nil:
		q.fail(err, asked)
	case q.measuring:
		if q.backoff.refused { // the time by which that has put this question off
			q.ledger.FailedNs += max(0, min(asked.From-q.lastEnded, int64(q.backoff.pause))-int64(q.pace.pause(true)))
		}
		// A question that the server has kept waiting is answered at its end.
		at := asked.To - min(asked.Length(), int64(q.pace.usual()))/2 - int64(report.Age)
		q.ledger.add(answer{report, asked, at})
	default:
		q.ledger.identify(report.Process)
	}
	if q.lastEnded = asked.To; err == nil {
		q.answered, q.backoff = true, backoff{}
	}
}

// fail notes a question that got no answer.
func (q *questioner) fail(err error, asked Span) {
	if q.ledger.Failure = err; q.measuring {
		q.ledger.FailedNs += asked.To - q.lastEnded
	}
	if errors.Is(err, driver.ErrPageTooLarge) {
		q.pace.bytes = driver.MaxPageBytes
	}
	q.backOff(err, time.Duration(asked.Length()))
}
