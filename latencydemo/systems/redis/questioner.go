package redis

import (
	"context"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/redis/resp"
)

// questioner keeps a connection for the questions that one node gets during a trial.
type questioner struct {
	server *driver.Server
	dial   func(context.Context, *driver.Server) (*resp.Client, error)
	client *resp.Client // nil before the first question, and after an error
}

// asking calls do with a client that is connected.
func (q *questioner) asking(ctx context.Context, do func(*resp.Client) error) (err error) {
	if q.client == nil {
		c, err := q.dial(ctx, q.server)
		if err != nil {
			return err
		}
		q.client = c
	}
	if err = do(q.client); err != nil {
		q.Close()
	}
	return err
}

func (q *questioner) Close() {
	if q.client != nil {
		q.client.Close()
		q.client = nil
	}
}
