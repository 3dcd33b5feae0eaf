package redial

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	_ "felix/internal/testkit/hermetic"
	"felix/latencydemo/driver"
)

// fakeSet is a set of publishers or subscribers whose clients fail when a test says so.
type fakeSet struct {
	*driver.Failure
	closed atomic.Bool

	mu      sync.Mutex
	refuse  error // of PublishFunc
	fills   bool  // before it returns that error
	answers []*driver.Answer
	inboxes map[int]*driver.Inbox
}

func newFakeSet() *fakeSet {
	return &fakeSet{Failure: driver.NewFailure(), inboxes: map[int]*driver.Inbox{}}
}

func (s *fakeSet) Publisher(int) driver.Publisher { return s }
func (s *fakeSet) Flush(context.Context) error    { return nil }

func (s *fakeSet) Close(context.Context) error {
	s.closed.Store(true)
	return nil
}

func (s *fakeSet) PublishFunc(_ context.Context, _ int, _ []int, fill func([][]byte), _ driver.Acks) (driver.Ack, error) {
	if s.refuse == nil || s.fills {
		fill(nil)
	}
	if s.refuse != nil {
		return nil, s.refuse
	}
	s.answers = append(s.answers, driver.NewAnswer(1))
	return s.answers[len(s.answers)-1], nil
}

type fakeSubscription struct{ *driver.Inbox }

func (fakeSubscription) Dropped() uint64 { return 1 }

func (s *fakeSet) Subscribe(_ context.Context, _, i int) (driver.Subscription, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inboxes[i] = driver.NewInbox()
	return fakeSubscription{s.inboxes[i]}, nil
}

// server accepts clients from the time upAt.
type server struct {
	struck atomic.Bool
	upAt   time.Time
	sets   []*fakeSet
}

func policyOf[C Closer](s *server) Policy[C] {
	return Policy[C]{FaultDue: s.struck.Load, Dial: func(context.Context) (none C, _ error) {
		if time.Now().Before(s.upAt) {
			return none, errors.New("connection refused")
		}
		s.sets = append(s.sets, newFakeSet())
		return any(s.sets[len(s.sets)-1]).(C), nil
	}}
}

func TestPublishers(t *testing.T) {
	for _, fills := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			first, s := newFakeSet(), &server{upAt: time.Now().Add(time.Second)}
			pubs := Publishers(first, policyOf[driver.Publishers](s))
			pub, filled := pubs.Publisher(0), 0
			publish := func() (driver.Ack, error) {
				return pub.PublishFunc(t.Context(), 0, nil, func([][]byte) { filled++ }, driver.AcksPerBatch)
			}
			answered, _ := publish()
			unanswered, _ := publish()
			first.answers[0].Resolve(nil)
			first.refuse = io.EOF
			if _, err := publish(); !errors.Is(err, io.EOF) {
				t.Fatalf("before the fault: error %v", err)
			}

			s.struck.Store(true)
			if first.fills = fills; fills { // such a batch must not be sent again
				if ack, err := publish(); err != nil || !errors.Is(ack.Wait(t.Context()), errInDoubt) || filled != 3 {
					t.Fatalf("error %v, %d batches filled", err, filled)
				}
			}
			before := filled
			if _, err := publish(); err != nil || filled != before+1 || len(s.sets) != 1 || time.Since(s.upAt) > retryPause {
				t.Fatalf("error %v, %d batches filled, %d sets, %v after the start", err, filled-before, len(s.sets), time.Since(s.upAt))
			}
			for range 100 { // a select would choose at random
				if err := answered.Wait(t.Context()); err != nil {
					t.Fatalf("an ack from before the fault: %v", err)
				}
			}
			if unanswered.At().IsZero() || !errors.Is(unanswered.Wait(t.Context()), errInDoubt) || !first.closed.Load() {
				t.Errorf("a batch without an answer is not in doubt, or its set is open")
			}
			if err := pubs.Close(t.Context()); err != nil || !s.sets[0].closed.Load() {
				t.Errorf("the second set is open: %v", err)
			}
		})
	}
}

func TestAsynchronousErrors(t *testing.T) {
	for _, struck := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			first, s := newFakeSet(), &server{}
			s.struck.Store(struck)
			pubs := Publishers(first, policyOf[driver.Publishers](s))
			defer pubs.Close(t.Context())
			ack, _ := pubs.Publisher(0).PublishFunc(t.Context(), 0, nil, func([][]byte) {}, driver.AcksPerBatch)
			first.Fail(io.EOF)
			synctest.Wait()
			if endsTrial, endsWait := pubs.(driver.Failer).Err() != nil, !ack.At().IsZero(); endsTrial == struck || endsWait != struck {
				t.Errorf("fault %t: ends the trial %t, ends the wait %t", struck, endsTrial, endsWait)
			}
		})
	}
}

func TestOnlyFailedSubscriptionsMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, s := newFakeSet(), &server{}
		subs := Subscribers(first, policyOf[driver.Subscribers](s), 1)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		var all []driver.Subscription
		var got []string
		for i := range 3 {
			sub, _ := subs.Subscribe(ctx, 0, i)
			all = append(all, sub)
			running.Go(func() { _ = sub.Run(ctx, func(p [][]byte) { got = append(got, string(p[0])) }) })
		}
		end := func(set *fakeSet, i int) {
			set.inboxes[i].End(io.EOF)
			time.Sleep(time.Second)
			synctest.Wait()
		}
		s.struck.Store(true)
		end(first, 0)
		end(first, 1)
		s.sets[0].inboxes[1].Put([]byte("moved"))
		first.inboxes[2].Put([]byte("stayed"))
		if len(s.sets) != 1 || first.closed.Load() || !slices.Equal(got, []string{"moved", "stayed"}) {
			t.Errorf("%d new sets, the first closed: %t, received %q", len(s.sets), first.closed.Load(), got)
		}
		if all[1].Dropped() != 2 || all[2].Dropped() != 1 {
			t.Errorf("dropped %d and %d, want 2 and 1", all[1].Dropped(), all[2].Dropped())
		}
		if end(first, 2); !first.closed.Load() {
			t.Error("a set without clients is open")
		}

		s.upAt = time.Now().Add(time.Hour)
		end(s.sets[0], 0)
		cancel()
		running.Wait()
		if err := subs.Close(t.Context()); err == nil || err.Error() != "they could not connect again: connection refused" {
			t.Errorf("error %v", err)
		}
	})
}

func TestWhichErrorsAreOutages(t *testing.T) {
	type result struct {
		Cuts int64
		Away int
		Ends bool
	}
	for name, tt := range map[string]struct {
		err       error
		measuring bool
		want      result
	}{
		"a cut":           {io.EOF, true, result{Cuts: 1}},
		"in the warm-up":  {io.EOF, false, result{Ends: true}},
		"permanent":       {driver.Permanent(io.EOF), true, result{Ends: true}},
		"a known finding": {driver.ErrSessionForgotten, true, result{Ends: true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			first, policy := newFakeSet(), policyOf[driver.Publishers](&server{})
			if policy.Unplanned = (&Log{Now: func() int64 { return 1 }}); tt.measuring {
				policy.Unplanned.Open()
			}
			pubs := Publishers(first, policy)
			defer pubs.Close(t.Context())
			pubs.Publisher(0) // which must come back although it publishes nothing
			first.Fail(tt.err)
			time.Sleep(time.Second)
			cuts := policy.Unplanned.Cuts()
			if diff := cmp.Diff(tt.want, result{cuts.Count, cuts.Away, pubs.(driver.Failer).Err() != nil}); diff != "" {
				t.Errorf("%s (-want +got):\n%s", name, diff)
			}
		})
	}
}

type acceptingSet struct{ *fakeSet }

func (s acceptingSet) Publisher(int) driver.Publisher { return s }

func (acceptingSet) PublishFunc(_ context.Context, _ int, _ []int, fill func([][]byte), _ driver.Acks) (driver.Ack, error) {
	fill(nil)
	return driver.Accepted, nil
}

func TestPublishingAllocatesNothing(t *testing.T) {
	pubs := Publishers(acceptingSet{newFakeSet()}, policyOf[driver.Publishers](&server{}))
	defer pubs.Close(t.Context())
	pub := pubs.Publisher(0)
	allocations := testing.AllocsPerRun(1000, func() {
		if ack, err := pub.PublishFunc(t.Context(), 0, nil, func([][]byte) {}, driver.AcksNone); err != nil || ack.Wait(t.Context()) != nil {
			t.Fatal(err)
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations for a batch", allocations)
	}
}
