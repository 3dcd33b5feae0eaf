package rabbitmq

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"syscall"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/internal/trial/plan"
	"felix/latencydemo/systems/internal/systemtest"
)

// witness is an independent client: the library as it comes, with a quorum queue of its own.
type witness struct {
	queue string
	ch    *amqp.Channel // for publishing

	mu                  sync.Mutex
	confirmed, received map[string]time.Time // by body: when a confirmed message was sent, and when one first arrived
}

func channelAt(ctx context.Context, n *node) (*amqp.Channel, error) {
	conn, err := amqp.DialConfig("amqp://"+n.Addr, amqp.Config{Heartbeat: time.Second})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.CloseDeadline(time.Now().Add(time.Second)) })
	return conn.Channel()
}

// startWitness consumes at home, where the queue then has its leader as that of the trial has. It publishes through a node that stays
// sound, and its consumer moves there if it must.
func startWitness(t *testing.T, home, sound *node) *witness {
	w := &witness{queue: "witness-" + rand.Text(), confirmed: map[string]time.Time{}, received: map[string]time.Time{}}
	first, err := channelAt(t.Context(), home)
	must(t, err)
	_, err = first.QueueDeclare(w.queue, true, false, false, false, amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum})
	must(t, err)
	w.ch, err = channelAt(t.Context(), sound)
	must(t, err)
	must(t, w.ch.Confirm(false))
	var consuming sync.WaitGroup
	t.Cleanup(consuming.Wait)
	consuming.Go(func() {
		w.consume(first)
		for retry := time.Tick(50 * time.Millisecond); t.Context().Err() == nil; <-retry {
			if ch, err := channelAt(t.Context(), sound); err == nil {
				w.consume(ch)
			}
		}
	})
	return w
}

// consume returns when ch has failed.
func (w *witness) consume(ch *amqp.Channel) {
	deliveries, err := ch.Consume(w.queue, "", false, false, false, false, nil)
	if err != nil {
		return
	}
	for d := range deliveries {
		w.mu.Lock()
		if w.received[string(d.Body)].IsZero() {
			w.received[string(d.Body)] = time.Now()
		}
		w.mu.Unlock()
		_ = d.Ack(false)
	}
}

func (w *witness) publish(ctx context.Context) error {
	body, sent := rand.Text(), time.Now()
	confirm, err := w.ch.PublishWithDeferredConfirm("", w.queue, false, false, amqp.Publishing{Body: []byte(body)})
	if err != nil {
		return err
	}
	if acked, _ := confirm.WaitContext(ctx); !acked {
		return errors.New("not confirmed")
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.confirmed[body] = sent
	return nil
}

// longestWait returns the longest time that a confirmed message took to arrive, once all have.
func (w *witness) longestWait(t *testing.T) (longest time.Duration) {
	eventually(t, "the independent client has all its messages", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		for body, sent := range w.confirmed {
			if w.received[body].IsZero() {
				return false
			}
			longest = max(longest, w.received[body].Sub(sent))
		}
		return true
	})
	return longest
}

func TestOutages(t *testing.T) {
	systemtest.NeedOutages(t)
	nodes := startCluster(t)
	const victim, other, sound = 0, 1, 2
	from := func(first int) []string { return []string{nodes[first].Addr, nodes[sound].Addr, nodes[1-first].Addr} }
	down := false
	for _, tt := range []struct {
		name, signal          string
		publisher, subscriber int     // the queue's leader is on the node of the subscriber
		rate                  float64 // 0 for a closed loop
	}{
		{"leader killed, closed", "KILL", other, victim, 0},
		{"leader killed, open", "KILL", victim, victim, 200},
		{"publisher's node frozen, closed", "STOP", victim, other, 0},
		{"leader and subscriber's node frozen, open", "STOP", victim, victim, 200},
	} {
		if down {
			nodes[victim].start(t)
			down = false
		}
		t.Run(tt.name, func(t *testing.T) {
			defer func() {
				_ = syscall.Kill(nodes[victim].Pid, syscall.SIGKILL) // a node that thaws may find itself in a partition
				nodes[victim].awaitEnd(t)
				down = true
			}()
			w := startWitness(t, nodes[tt.subscriber], nodes[sound])
			stop := systemtest.Probe(t, w.publish)
			c := caseWith(t, "queue_type=quorum")
			c.Rate, c.Fault = tt.rate, systemtest.Signalling(tt.signal, nodes[victim].Pid)
			r, err := tryAsUsers(t, &nodes[tt.publisher].Server, c, func(spec *plan.Spec) {
				spec.External.Nodes = &plan.Nodes{Publishers: from(tt.publisher), Subscribers: from(tt.subscriber)}
				spec.Sizes.Total, spec.Sizes.IdleTimeout = 0, 0
			})
			must(t, err)
			writing := stop()
			systemtest.WantOutages(t, r, writing, w.longestWait(t))
		})
	}
}
