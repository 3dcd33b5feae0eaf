package rabbitmq

import (
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/systemtest"
)

func TestAwkwardServers(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	habit := func(name string, h habits, edit func(*workload.Case)) systemtest.Habit {
		if h.product == "" {
			h.product = "RabbitMQ"
		}
		sharesChannel := func(c *workload.Case) bool { return c.Reply && h.channelMax > 0 && c.Publishers > int(h.channelMax) }
		return systemtest.Habit{Name: name, Edit: edit, Refuses: sharesChannel, Start: func(t *testing.T) string {
			m := startMock(t, h)
			t.Cleanup(func() {
				m.locked(func() {
					for exchange := range m.exchanges {
						t.Errorf("the run has left the exchange %s behind", exchange)
					}
				})
			})
			return m.addr
		}}
	}
	const leastFrameMax = 4096
	twoFrames := func(c *workload.Case) { c.Payload, c.Backlog = leastFrameMax, 16*c.Backlog }
	severalQueues := func(c *workload.Case) {
		if !c.NoSubscribers {
			c.Fanout = 3
		}
	}
	confirmed := func(c *workload.Case) {
		if c.Batch > 1 {
			c.Acks = workload.AcksPerBatch
		}
	}
	systemtest.Cross(t, caseWith(t).System,
		habit("slow greeting, small frames, short heartbeat", habits{greetAfter: 5 * moment, frameMax: leastFrameMax, heartbeat: 2}, twoFrames),
		habit("one channel, confirms together", habits{channelMax: 1, confirms: together}, func(c *workload.Case) { severalQueues(c); confirmed(c) }),
		habit("blocks, confirms in reverse", habits{product: "another", blocks: true, confirms: reversed}, confirmed),
		habit("no extensions, pauses, one message ahead", habits{product: "qpid", strict: true, pauses: true, oneAhead: true}, nil),
	)
}

// A server may disconnect a publisher that goes on after channel.flow.
func TestPublishersRestWhenAsked(t *testing.T) {
	m, ctx := startMock(t, habits{pauses: true}), t.Context()
	pubs, err := rabbitMQ{}.Publishers(ctx, trialOf(t, caseWith(t)), &driver.Server{Addr: m.addr, Streams: []string{"latency"}})
	must(t, err)
	for range 3 * pauseEvery {
		ack, err := pubs.Publisher(0).PublishFunc(ctx, 0, []int{32}, func([][]byte) {}, driver.AcksPerMessage)
		must(t, err)
		must(t, ack.Wait(ctx)) // the request to pause comes before the confirm
	}
	must(t, pubs.Close(ctx))
	m.locked(func() {
		if m.despiteFlow > 0 {
			t.Errorf("%d messages came on a paused channel", m.despiteFlow)
		}
	})
}

func TestTricklingServer(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	t.Parallel()
	systemtest.CrossTrickling(t, caseWith(t).System,
		systemtest.Bottlenecked(func(t *testing.T) string { return startMock(t, habits{product: "RabbitMQ"}).addr }))
}
