package child

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"felix/latencydemo/internal/trial/role"
)

// Follow makes the role tell its role.News, of all its clients once in round. take gets each as JSON, and must not block.
func (c *Handle) Follow(round time.Duration, take func(json.RawMessage)) {
	c.takeNews.Store(&take)
	_ = c.say(fmt.Sprintf("%s %d", role.WordFollow, round)) // an error means that the role has ended already
}

// printNews is the role's side of Follow. It returns when ctx is done.
func (r *player) printNews(ctx context.Context, worker role.Side, round time.Duration) {
	newsroom := role.NewNewsroom(r.name, r.proc.DelaysSince, worker)
	tick := time.NewTicker(newsroom.Every(max(round, time.Millisecond)))
	defer tick.Stop()
	for {
		news, _ := json.Marshal(newsroom.Take(r.proc.Clock.Now())) // cannot fail: plain data
		r.print(role.Line{News: news})
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}
