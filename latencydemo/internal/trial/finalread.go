package trial

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/finalread"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/child"
	"felix/latencydemo/internal/trial/drive"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/sut"
)

// finalReader looks for the missing messages in a server that stores, after the clients have closed. Without subscribers, all messages
// are missing.
type finalReader struct {
	*load
	clock    *phaseClock
	observed observe.Observed // until then
	intruded string           // see role.Progress
}

// readBack returns what the final read has found. l is nil if the trial has not got as far as its load.
func readBack(ctx context.Context, l *load, o observe.Observed) (found observe.FinalRead) {
	if !o.ReachedMeasuring() {
		return found
	}
	p := l.plan
	f := &finalReader{load: l, clock: l.newClock(runplan.PhaseFinalRead, p.Times().FinalRead), observed: o}
	if path, ok := l.system.target.(sut.Path); ok {
		return f.readEnds(ctx, path)
	}
	if !p.Traits.Stores {
		return found
	}
	if _, reads := driver.Find(p.Case.System).(driver.FinalReader); l.has(workload.NoDeliveries) && !reads {
		l.log.Warn(finding.CodeUnobserved, "the driver has no final read, so it is unknown whether %s holds the messages", p.Case.System)
		return found
	}
	if o.OutOfTime { // the server will be no faster now
		f.clock.Limit = p.Sizes.IdleTimeout
	}
	store, access := l.system.target.(sut.Store), l.system.access
	outward, back := leg{store: store, access: access, retention: new(newRetention(l))}, leg{store: store, access: access, pooled: true}
	found.Searches, found.ReplySearches = f.searchForMissing(&outward), f.searchForReplies(&back)
	_, found.ReadExactly = driver.Find(p.Case.System).(driver.ExactReader)
	switch err := cmp.Or(f.readLeg(ctx, outward), f.readLeg(ctx, back)); {
	case errors.Is(err, driver.ErrUnknown) && l.system.checked.Unheard != nil: // the user may only publish, as the run has said
		return observe.FinalRead{}
	case err != nil:
		found.SearchFailure = err.Error()
	}
	l.stopForIntruder(f.intruded)
	return found
}

// leg is a part of the way of a message on which the server stores it, with what is missing there.
type leg struct {
	store   sut.Store
	access  *role.Access
	streams map[int]map[int]*finalread.Search // by stream and group; a search may span several streams
	// pooled says that a stream has the messages of all groups in its only queue.
	pooled    bool
	retention *retention // nil if no limit of a stream can explain a missing message
	// rewritten is the form of the published messages if a service has since made others of them, and otherwise nil.
	rewritten *stamped.Form
}

func (l *leg) add(stream, group int, s *finalread.Search) {
	if l.streams == nil {
		l.streams = map[int]map[int]*finalread.Search{}
	}
	if l.streams[stream] == nil {
		l.streams[stream] = map[int]*finalread.Search{}
	}
	l.streams[stream][group] = s
}

// searchForMissing adds to l a search for each subscriber that misses messages. It returns them by subscriber, or nil if there is none.
func (f *finalReader) searchForMissing(l *leg) map[string]*finalread.Search {
	accounts := recorder.Unexplained(f.plan, f.observed)
	if len(accounts) == 0 {
		return nil
	}
	searches, fillers := map[string]*finalread.Search{}, drive.Fillers(f.plan)
	for i, both := range accounts {
		s := both.NewSearch(f.sides.tag, fillers)
		s.Share(f.plan.SharedTags(f.sides.tag))
		if l.access.Exclusive && f.has(workload.NoDeliveries) { // no subscriber has watched the stream
			s.OnIntruder(func() { f.intruded = l.access.StreamName(both.Measured.Stream) })
		}
		if searches[both.Measured.ID] = s; l.retention != nil {
			l.retention.accounts[s] = both
		}
		l.add(both.Measured.Stream, i%max(1, f.plan.Case.Fanout), s)
	}
	return searches
}

// searchForReplies is searchForMissing for the way back, which has a stream for each publisher. It returns the searches by group.
func (f *finalReader) searchForReplies(l *leg) map[int]*finalread.Search {
	missing := recorder.MissingReplies(f.plan, f.observed)
	if len(missing) == 0 {
		return nil
	}
	searches, fillers := map[int]*finalread.Search{}, drive.Fillers(f.plan)
	for i, both := range missing {
		searches[i] = both.NewSearch(drive.ReplyTag(f.sides.tag, i%f.plan.Case.Fanout), fillers)
		for _, m := range slices.Concat(both.Warmup.Missing, both.Measured.Missing) {
			l.add(f.plan.Case.AllStreams()+m.Publisher, i, searches[i])
		}
	}
	return searches
}

// readLeg runs the final read of l until the clock expires. It returns why a search is not complete, or nil.
func (f *finalReader) readLeg(ctx context.Context, l leg) error {
	if len(l.streams) == 0 {
		return nil
	}
	if server, ours := f.sides.broker.(*child.Handle); ours && (!server.Healthy() || f.excused().NoServer) {
		return errors.New("the server is gone")
	}
	if f.log.LoginRefused != "" {
		return errors.New("the server refuses the login")
	}
	r := &finalRead{
		leg: l, nodes: l.access.KnownNodes(),
		patience: max(f.plan.Sizes.IdleTimeout, 30*time.Second, f.excused().SlowAnswer), unacked: f.plan.Case.OnlyWrites(),
	}
	readCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error)
	go func() { done <- r.run(readCtx) }()
	for f.clock.resume(); ; {
		select {
		case <-time.After(role.PollEvery):
			f.report(runplan.Progress{Phase: runplan.PhaseFinalRead})
			if f.clock.expired(func() string { return "the server to hand out the messages that it holds" }) {
				cancel()
			}
		case err := <-done:
			if ctx.Err() != nil {
				f.log.interrupt()
			} else if err != nil && readCtx.Err() != nil {
				return fmt.Errorf("the server had not handed out everything after %v", f.clock.Limit)
			}
			return err
		}
	}
}

// finalRead asks a server for the messages of a leg until it has an answer for each stream.
type finalRead struct {
	leg
	nodes    []string
	patience time.Duration // for which attempts are repeated since progressAt
	unacked  bool          // nothing has shown that the server has read what was written

	unread     map[*finalread.Search]int // the streams of each that have not been read to their end
	logins     driver.Logins
	progressAt time.Time // when a missing message was found, or a stream was finished
}

// run returns why a stream could not be read to its end, or nil. Streams take turns, so that one does not hide the others.
func (r *finalRead) run(ctx context.Context) (failure error) {
	const retryPause = 200 * time.Millisecond
	r.progressAt, r.unread = time.Now(), map[*finalread.Search]int{}
	for _, searches := range r.streams {
		for _, s := range searches {
			r.unread[s]++
		}
	}
	for queue, node := slices.Sorted(maps.Keys(r.streams)), 0; len(queue) > 0; queue = queue[1:] {
		if ctx.Err() != nil {
			return errors.New("the run was interrupted")
		}
		switch err := r.logins.Try(func() error { return r.read(ctx, queue[0], r.nodes[node%len(r.nodes)]) }); {
		case err == nil:
			r.progressAt = time.Now()
		case r.logins.Err() != nil:
			return err
		case errors.Is(err, driver.ErrUnknown):
			failure = err
		case time.Since(r.progressAt) > r.patience:
			return fmt.Errorf("after %v: %w", r.patience, err)
		default:
			queue, node = append(queue, queue[0]), node+1
			role.Sleep(ctx, retryPause)
		}
	}
	return failure
}

// read makes one attempt. It goes on after all is found, since the rest may be duplicates. It gives up a third of the patience
// after that, or after the node's latest message.
func (r *finalRead) read(ctx context.Context, stream int, node string) error {
	searches := r.streams[stream]
	var groups []int
	for _, group := range slices.Sorted(maps.Keys(searches)) {
		if !searches[group].Done() {
			groups = append(groups, group)
			searches[group].Rewind()
		}
	}
	reading, open := driver.Reading{Stream: stream, Groups: groups}, len(groups)
	if r.pooled {
		reading.Groups = []int{0}
	}
	settle := func() error { return nil }
	if r.retention != nil {
		log := r.retention.newLog(stream)
		reading.Log, settle = log, func() error { return r.retention.settle(log, searches) }
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(r.patience/3, cancel)
	defer silence.Stop()
	reading.Found = func(from int, payload []byte) {
		if open > 0 {
			silence.Reset(r.patience / 3)
		}
		for _, group := range groups {
			switch s := searches[group]; {
			case from != group && from != driver.AllGroups && !r.pooled:
			case bytes.Equal(payload, driver.Misaddressed()):
				s.OfferMisaddressed()
			case s.Offer(payload):
				if r.progressAt = time.Now(); s.Done() {
					open--
				}
			}
		}
	}
	if r.rewritten != nil {
		reading.Found = restoring(r.rewritten, reading.Found)
	}
	switch err := r.store.ReadBack(ctx, r.access.At(node), reading); {
	case err == nil:
	case open == 0: // nothing is missing, but the searches are not complete
		return nil
	case errors.Is(err, context.Canceled):
		return fmt.Errorf("no answer through %s: %w", node, err)
	default:
		return err
	}
	const lateWrites = 2 * time.Second
	if r.unacked && open > 0 && time.Since(r.progressAt) < lateWrites {
		return errors.New("messages may still be on their way")
	}
	for _, s := range searches {
		r.unread[s]--
		s.Complete = r.unread[s] == 0
	}
	return settle()
}

// restoring returns a function that calls found with the published message for each text stamp in a payload, or with the payload
// if it has none.
func restoring(form *stamped.Form, found func(from int, payload []byte)) func(int, []byte) {
	var message []byte
	return func(from int, payload []byte) {
		message = message[:0]
		for head := range stamped.Texts(payload) {
			message = form.Append(message[:0], head)
			found(from, message)
		}
		if len(message) == 0 {
			found(from, payload)
		}
	}
}
