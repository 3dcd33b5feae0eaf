package drive

import (
	"context"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/runplan"
)

// crowd is a set of publishers that write down when they publish.
type crowd []*crowdMember

func (c crowd) Publisher(i int) driver.Publisher { return c[i] }
func (crowd) Flush(context.Context) error        { return nil }
func (crowd) Close(context.Context) error        { return nil }

type crowdMember struct {
	taker
	began  time.Time
	times  []time.Duration
	blocks time.Duration // in each publish
}

const crowdSize, crowdAckTime = 200, 30 * time.Millisecond

func (m *crowdMember) PublishFunc(ctx context.Context, stream int, sizes []int, fill func([][]byte), acks workload.Acks) (driver.Ack, error) {
	m.times = append(m.times, time.Since(m.began))
	time.Sleep(m.blocks)
	if _, err := m.taker.PublishFunc(ctx, stream, sizes, fill, acks); err != nil {
		return nil, err
	}
	answer := driver.NewAnswer(1)
	time.AfterFunc(crowdAckTime, func() { answer.Resolve(nil) })
	return answer, nil
}

// newCrowd returns publishers that each send a message a second. Call it in a bubble.
func newCrowd(t *testing.T, arrival workload.Arrival) (*publishers, crowd) {
	t.Helper()
	c, err := workload.Case{Publishers: crowdSize, Rate: crowdSize, Arrival: arrival}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	members := make(crowd, crowdSize)
	pubs := &publishers{plan: &runplan.Plan{Spec: runplan.Spec{Case: c}}, clock: clock.New(), system: members}
	pubs.shapes, pubs.changed = batchShapes(pubs.plan), make(changeFlags, crowdSize)
	for i := range members {
		members[i] = &crowdMember{began: time.Now(), taker: taker{rooms: [][]byte{make([]byte, c.MessageBytes())}}}
		if err := pubs.addGenerator(i, 1); err != nil {
			t.Fatal(err)
		}
		pubs.generators[i].sender.Mark()
	}
	return pubs, members
}

// Every publisher keeps its own schedule to the nanosecond, although some are blocked and one fails.
func TestTimetableKeepsEverySchedule(t *testing.T) {
	const blocked, duration = 3 * maxIdleWorkers, 5 * time.Second
	for _, arrival := range []workload.Arrival{workload.ArrivalConstant, workload.ArrivalPoisson} {
		synctest.Test(t, func(t *testing.T) {
			pubs, members := newCrowd(t, arrival)
			members[1].fail = 1
			for _, m := range members[:blocked] {
				m.blocks = 2 * time.Second
			}
			_, err := pubs.run(t.Context(), stamped.PhaseMeasure, limit{maxMessages: unlimited, duration: duration})
			if err == nil || !strings.Contains(err.Error(), "publisher 1") || len(members[1].times) != 1 {
				t.Errorf("error %v after %d publishes, want that of publisher 1 after one", err, len(members[1].times))
			}
			for i := blocked; i < crowdSize; i++ {
				var want []time.Duration
				schedule := pubs.plan.Case.NewSchedule(i, 0, 0)
				for at := schedule.Next(); at < int64(duration); at = schedule.Next() {
					want = append(want, time.Duration(at))
				}
				acks := pubs.generators[i].sender.Result().AckRTT.N()
				if !slices.Equal(members[i].times, want) || acks != int64(len(want)) {
					t.Fatalf("%v: publisher %d sent at %v and has %d acks, want %v", arrival, i, members[i].times, acks, want)
				}
			}
		})
	}
}

func TestTimetableEnds(t *testing.T) {
	const at, sent = 1502 * time.Millisecond, 301
	for name, tt := range map[string]struct {
		limit    limit
		end      func(*publishers, context.CancelFunc)
		took     time.Duration
		expected int64
	}{
		"by count":  {limit{maxMessages: sent, endAt: noDeadline}, func(*publishers, context.CancelFunc) {}, 1530 * time.Millisecond, sent},
		"when told": {endless, func(p *publishers, _ context.CancelFunc) { p.End() }, 1530 * time.Millisecond, sent},
		"cancelled": {endless, func(_ *publishers, cancel context.CancelFunc) { cancel() }, at, sent}, // six have no ack yet, and may arrive
	} {
		synctest.Test(t, func(t *testing.T) {
			pubs, members := newCrowd(t, workload.ArrivalConstant)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			before := runtime.NumGoroutine()
			time.AfterFunc(at, func() {
				if more := runtime.NumGoroutine() - before; more > crowdSize/4 {
					t.Errorf("%s: %d goroutines for %d publishers", name, more, crowdSize)
				}
				tt.end(pubs, cancel)
			})
			done, err := pubs.run(ctx, stamped.PhaseMeasure, tt.limit)
			if took := time.Since(members[0].began); err != nil || took != tt.took || done.Counts[0] != tt.expected {
				t.Errorf("%s: %v messages in %v, error %v; want %d in %v", name, done.Counts, took, err, tt.expected, tt.took)
			}
		})
	}
}

func TestTimetableWarmsAColdServerOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pubs, _ := newCrowd(t, workload.ArrivalConstant)
		for _, g := range pubs.generators {
			g.coldTime = time.Second
		}
		for range 2 {
			if _, err := pubs.run(t.Context(), stamped.PhaseWarmup, limit{maxMessages: 10, endAt: noDeadline}); err != nil {
				t.Fatal(err)
			}
		}
		if want := int64(workload.Warming(pubs.plan.Case).Rate) + 20; pubs.accepted() != want {
			t.Errorf("%d messages, want %d", pubs.accepted(), want)
		}
	})
}
