package core

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/socket"
	"felix/latencydemo/systems/nats/internal/natsserver"
	"felix/latencydemo/systems/nats/internal/survey"
)

// askingConn is a connection of publishers that each have an inbox on it. The inbox is the publisher's own stream of replies, so
// the rights to the subjects below a stream are enough.
type askingConn struct{ routingConn }

func dialAsking(ctx context.Context, t *driver.Trial, s *driver.Server, onEnd func(error)) (socket.Client, error) {
	c := &askingConn{}
	c.routes.Store(new([]route))
	c.onMessage = c.route
	c.onEnd = func(err error) {
		onEnd(err)
		c.end(err)
	}
	return c, c.dial(ctx, t, s)
}

// Asking implements socket.Asker.
func (c *askingConn) Asking(ctx context.Context, inbox string) (socket.Client, driver.Subscription, error) {
	const noGroup = ""
	replies := c.subscribe(inbox, noGroup)
	return asker{&c.conn, inbox}, replies, c.Flush(ctx)
}

// asker publishes requests.
type asker struct {
	*conn
	inbox string
}

func (a asker) AddBatch(_ context.Context, subject string, payloads [][]byte, acks driver.Acks) (driver.Ack, error) {
	const start = "PUB "
	for _, payload := range payloads {
		b := a.Space(len(start) + len(subject) + 1 + len(a.inbox) + 1 + socket.PayloadOverhead + len(payload))
		b = append(append(append(b, start...), subject...), ' ')
		a.Commit(socket.AppendPayload(append(append(b, a.inbox...), ' '), payload))
	}
	if acks == driver.AcksNone {
		return driver.Accepted, nil
	}
	return a.addPing(), nil
}

// responder is a subscription that is delivered straight from its connection.
type responder struct {
	driver.Subscription
	conn *conn
}

// Reply implements driver.Responder. The replies to all requests of one read leave in one write.
func (r responder) Reply(_ context.Context, payload []byte) (driver.Ack, error) {
	const start = "PUB "
	c, inbox := r.conn, r.conn.replyTo
	if len(inbox) == 0 {
		return nil, driver.ErrNoReplyAddress
	}
	c.replyTo = inbox[:0]
	c.Lock()
	defer c.Unlock()
	b := c.Space(len(start) + len(inbox) + 1 + socket.PayloadOverhead + len(payload))
	c.Commit(socket.AppendPayload(append(append(append(b, start...), inbox...), ' '), payload))
	return driver.Accepted, nil
}

// Probe implements driver.Prober. It sends a request to each subject before the trial has a responder. JetStream acks a request that it
// stores, and a service of the user's may answer one too. Either would pass for a corrupt reply.
func (Driver) Probe(ctx context.Context, t *driver.Trial, s *driver.Server) error {
	if !workload.Has(&t.Case, workload.PublishingSubscribers) {
		return nil
	}
	patience := 250 * time.Millisecond // only a silent subscriber takes it up: without any, the server says so at once
	if storing, _, err := storingStream(ctx, t, s); err == nil && storing != "" {
		if settled, err := checkStoredRequests(ctx, t, s, storing); settled {
			return err
		}
		patience = clients.ConnectTimeout / 2
	}
	subjects, inbox := s.Streams[:t.Case.AllStreams()], s.Streams[t.Case.AllStreams()]
	var answer *nats.Msg
	// Whatever fails here, such as a missing permission, the clients of the trial will meet too, and report.
	_ = natsserver.Ask(ctx, t, s, func(_ context.Context, conn *nats.Conn) error {
		answers, err := conn.SubscribeSync(inbox)
		if err != nil {
			return err
		}
		for _, subject := range subjects {
			if err := conn.PublishRequest(subject, inbox, clients.Marker(t)); err != nil {
				return err
			}
		}
		for range subjects {
			if answer, err = answers.NextMsg(patience); !errors.Is(err, nats.ErrNoResponders) {
				break
			}
		}
		return err
	})
	if answer == nil {
		return nil
	}
	var ack struct{ Stream string }
	_ = json.Unmarshal(answer.Data, &ack) // any other answer is a client's
	return answeredBy(ack.Stream)
}

// checkStoredRequests goes by the configuration of a stream, since even one request could push a message out of it.
func checkStoredRequests(ctx context.Context, t *driver.Trial, s *driver.Server, name string) (settled bool, _ error) {
	var stream jetstream.Stream
	err := natsserver.AskJetStream(ctx, t, s, func(ctx context.Context, js jetstream.JetStream) (err error) {
		stream, err = js.Stream(ctx, name)
		return err
	})
	if err != nil {
		return false, nil
	}
	c := &stream.CachedInfo().Config
	stores := slices.ContainsFunc(s.Streams[:t.Case.AllStreams()], func(subject string) bool { return natsserver.Covers(c.Subjects, subject) })
	if stores && !c.NoAck {
		return true, answeredBy(name)
	}
	return stores && survey.HasLimits(c), nil
}

// answeredBy returns the refusal of requests that a stream answers, or another client if stream is "".
func answeredBy(stream string) error {
	who := "another client answers the requests"
	if stream != "" {
		who = fmt.Sprintf("the JetStream stream %q stores the requests, and its acks would pass for replies", stream)
	}
	return &driver.HintError{Err: errors.New("--reply: " + who), Hint: "give --stream a subject that nothing stores or answers"}
}
