package natsserver

import (
	"context"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// ListStreamNames is the call of the API with which core NATS asks whether a stream stores its subjects.
const ListStreamNames = "STREAM.NAMES"

// CheckJetStreamAnswers returns an error if it would be in vain to wait for JetStream. ctx must have a deadline.
//
// A server without "no responders" is as silent without JetStream as with one that is slow. An answer is worth waiting for if the
// server announces JetStream, or if it has other nodes and the headers that tell when none of those listens. Any other gets a moment.
func CheckJetStreamAnswers(ctx context.Context, conn *nats.Conn) error {
	const moment = 100 * time.Millisecond
	announced, _ := conn.ConnectedServerJetStream()
	if announced || conn.ConnectedClusterName() != "" && conn.HeadersSupported() {
		return nil
	}
	answers, err := conn.SubscribeSync(conn.NewInbox())
	if err != nil {
		return err
	}
	defer answers.Unsubscribe() //nolint:errcheck // fails only if the connection has ended
	if err := conn.PublishRequest(jetstream.DefaultAPIPrefix+ListStreamNames, answers.Subject, nil); err != nil {
		return err
	}
	if err := conn.FlushWithContext(ctx); err != nil { // "no responders" comes before the PONG, however slow the server is
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, moment)
	defer cancel()
	_, err = answers.NextMsgWithContext(ctx)
	return err
}
