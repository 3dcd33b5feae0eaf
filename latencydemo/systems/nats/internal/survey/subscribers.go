package survey

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"

	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

var nobody = driver.Known[int64](0)

// otherSubscribers is either nobody or unknown. It asks only about the bench's own subjects, which a wildcard can match. On one of the
// user's, a service would take the question for a request.
func (v *survey) otherSubscribers(ctx context.Context) driver.Told[int64] {
	untold := driver.Unknown[int64]("the server does not tell who subscribes")
	if v.server.StreamsNamed || v.trial.End != driver.BothEnds {
		return untold.Unless(phrase.Either(v.trial.End == driver.BothEnds, clients.WayOut(v.trial), ""))
	}
	return v.server.BeforeClients("subscribers", func() driver.Told[int64] {
		return clients.CountSubscribers(v.trial, v.server, '.', func(subject string) driver.Told[int64] {
			err := v.asking(ctx, func(ctx context.Context) error {
				return checkUnsubscribed(ctx, v.inquiry.conn, subject, clients.Marker(v.trial))
			})
			if err != nil {
				return untold.Unless(phrase.Either(denied(err), askingRights, ""))
			}
			return nobody
		})
	})
}

// checkUnsubscribed sends a request, and returns nil if the server answers that it has no responders, or forbids the subject, which the
// check of the server then reports. It does either before its next PONG.
func checkUnsubscribed(ctx context.Context, conn *nats.Conn, subject string, marker []byte) error {
	replies, err := conn.SubscribeSync(conn.NewInbox())
	if err != nil {
		return err
	}
	if err := errors.Join(conn.PublishRequest(subject, replies.Subject, marker), conn.FlushWithContext(ctx)); err != nil {
		return err
	}
	forbidden := denied(conn.LastError()) && strings.Contains(conn.LastError().Error(), strconv.Quote(subject))
	if _, err := replies.NextMsg(0); !errors.Is(err, nats.ErrNoResponders) && !forbidden {
		return cmp.Or(conn.LastError(), errors.New("somebody may subscribe"))
	}
	return nil
}
