package survey

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"

	"felix/internal/small/phrase"
	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// This file looks for subscribers of core NATS that get the load. The server cuts off those that cannot follow, which loses them
// their own messages too.

var nobody = driver.Known[int64](0)

const subscribersUntold = "the server does not tell who subscribes"

// findSubscribers adds a doubt unless nobody subscribes, and otherwise sets v.subscribed if there is a way to notice those who come.
func (v *survey) findSubscribers(ctx context.Context) {
	t, s := v.trial, v.server
	sibling := func(ctx context.Context) (bool, error) {
		found, _, err := hasSubscriber(ctx, v.inquiry, clients.Sibling(t, s, '.'), nil)
		return found, err
	}
	count := driver.Unknown[int64](subscribersUntold).Unless(phrase.Either(t.End == driver.BothEnds, clients.WayOut(t), ""))
	var again func(context.Context) (bool, error)
	switch {
	case !s.StreamsNamed && strings.HasPrefix(s.Streams[0], natsserver.OwnPrefix):
		count, again = s.BeforeClients("subscribers", func() driver.Told[int64] { return v.count(ctx, sibling, askingRights) }), sibling
	case !s.StreamsNamed:
		count = s.BeforeClients("subscribers", func() driver.Told[int64] {
			return clients.CountSubscribers(t, s, '.', func(subject string) driver.Told[int64] {
				return v.count(ctx, func(ctx context.Context) (bool, error) {
					found, _, err := hasSubscriber(ctx, v.inquiry, subject, clients.Marker(t))
					return found, err
				}, askingRights)
			})
		})
	case !v.core && !v.clustered(): // a service would take a question on the user's subject for a request, and the stream would store it
		again = v.listsSubscriber
		count = s.BeforeClients("subscribers", func() driver.Told[int64] { return v.count(ctx, again, "let the user publish to "+listConnections) })
	}
	if count.OrDoubt(&v.always, "a slow subscriber of "+clients.InDoubts(s)+" is cut off"); count == nobody {
		v.subscribed = again
	}
}

// count returns nobody, or why that is unknown. right is what find needs.
func (v *survey) count(ctx context.Context, find func(context.Context) (bool, error), right string) driver.Told[int64] {
	switch found, err := v.askSubscribed(ctx, find); {
	case err != nil:
		return driver.Unknown[int64](subscribersUntold).Unless(phrase.Either(denied(err), right, ""))
	case found:
		return driver.Unknown[int64]("somebody else subscribes, and the server does not tell whether they keep up").
			Unless("use an account or a subject to which nobody else subscribes")
	}
	return nobody
}

// askSubscribed calls find with v.inquiry connected. It does so again if the connection has ended since its last question.
func (v *survey) askSubscribed(ctx context.Context, find func(context.Context) (bool, error)) (found bool, err error) {
	if v.inquiry != nil && v.inquiry.conn.IsClosed() {
		v.Close()
	}
	err = v.asking(ctx, func(ctx context.Context) (err error) {
		found, err = find(ctx)
		return err
	})
	return found, err
}

// lookForNewcomers adds the subscribers that have come during the run.
func (v *survey) lookForNewcomers(ctx context.Context, look *driver.Look) error {
	if v.subscribed == nil {
		return nil
	}
	come, err := v.askSubscribed(ctx, v.subscribed)
	limit, _ := quantity.ParseSize(v.trial.Set[natsserver.SetMaxPending]) // with 0, the time alone sets the looks
	buffer := driver.Room{Name: "the buffer of that subscriber (" + natsserver.SetMaxPending + ")", WhenFull: driver.CutsOffReaders, Size: limit}
	if limit > 0 {
		buffer.PerMessage = float64(v.trial.Case.MessageBytes() + frameBytes)
	}
	look.Add(clients.Newcomers(buffer, come))
	return err
}

// frameBytes is about what the protocol adds to a message.
const frameBytes = 100

// hasSubscriber sends a request. Nobody subscribes if the server answers that it has no responders, or forbids the subject, which the
// check of the server then reports. It does either before its next PONG.
func hasSubscriber(ctx context.Context, q *inquiry, subject string, payload []byte) (found, forbidden bool, _ error) {
	conn := q.conn
	replies, err := conn.SubscribeSync(conn.NewInbox())
	if err != nil {
		return false, false, err
	}
	defer replies.Unsubscribe() //nolint:errcheck // fails only if the connection has ended
	err = errors.Join(conn.PublishRequest(subject, replies.Subject, payload), natsserver.RequestTimeout(q.server).Within(ctx, conn.FlushWithContext))
	switch {
	case err != nil:
		return false, false, err
	case forbids(conn, subject):
		return false, true, nil
	case forbids(conn, replies.Subject):
		return false, false, conn.LastError()
	}
	_, err = replies.NextMsg(0)
	return !errors.Is(err, nats.ErrNoResponders), false, nil
}

// forbids reports whether the server's latest error has denied the subject.
func forbids(conn *nats.Conn, subject string) bool {
	return denied(conn.LastError()) && strings.Contains(conn.LastError().Error(), strconv.Quote(subject))
}

// MayUse reports whether the user may subscribe and publish to the subjects of a stream. To find that out takes a message, which it
// sends only if it knows that no stream of JetStream would store it.
func MayUse(ctx context.Context, t *driver.Trial, s *driver.Server, stream string) (may bool) {
	ctx, cancel := context.WithTimeout(ctx, clients.ConnectTimeout/2) // a cluster without a leader never answers
	defer cancel()
	q, err := dialInquiry(ctx, t, s)
	if err != nil { // the next step reports it
		return false
	}
	defer q.conn.Close()
	filter := natsserver.FilterOf(t, stream)
	var storing []string
	if err = (&survey{inquiry: q}).checkAnswers(ctx); err == nil {
		storing, err = askList[string](ctx, q, natsserver.ListStreamNames, question{Subject: filter})
	}
	if len(storing) > 0 || err != nil && !lacksJetStream(err) {
		return false
	}
	if t.Subscribes() {
		_, err = q.conn.SubscribeSync(filter)
		if errors.Join(err, natsserver.RequestTimeout(s).Within(ctx, q.conn.FlushWithContext)) != nil || forbids(q.conn, filter) {
			return false
		}
	}
	_, forbidden, err := hasSubscriber(ctx, q, clients.Sibling(t, &driver.Server{Streams: []string{stream}}, '.'), nil)
	return err == nil && !forbidden
}

// listConnections is a service that the server offers to every account.
const listConnections = "$SYS.REQ.ACCOUNT.PING.CONNZ"

// listsSubscriber reports whether a lone server lists a connection of others that subscribes to what the load's streams get.
func (v *survey) listsSubscriber(ctx context.Context) (bool, error) {
	var filters []string
	for _, subject := range v.server.Streams {
		if name, whole := natsserver.WholeStream(subject); !whole {
			filters = append(filters, natsserver.FilterOf(v.trial, subject))
		} else if l := v.streamNamed(name); l != nil {
			filters = append(filters, l.first.Config.Subjects...)
		}
	}
	found := make([]bool, len(filters))
	err := clients.ForEach(ctx, len(filters), clients.ChecksAtOnce, func(ctx context.Context, i int) error {
		return v.inquiry.withSubject(ctx, listConnections, func(ctx context.Context, subject string) error {
			reply, err := v.inquiry.conn.RequestWithContext(ctx, subject, question{FilterSubject: filters[i]}.encode())
			if err != nil {
				return err
			}
			type connection struct{ Name string }
			var page struct {
				Data *struct{ Connections []connection }
			}
			if json.Unmarshal(reply.Data, &page) != nil || page.Data == nil {
				return errors.New("the server does not list its connections")
			}
			found[i] = slices.ContainsFunc(page.Data.Connections, func(c connection) bool { return c.Name != natsserver.ClientName })
			return nil
		})
	})
	return slices.Contains(found, true), err
}
