package nats

import (
	"context"
	"slices"
	"strings"

	"felix/latencydemo/driver"
)

// anyToken is the wildcard for one token of a subject.
const anyToken = "*"

func spreadOf(t *driver.Trial) driver.Spread { return t.Spread('.') }

// filterOf returns what matches the subjects of a stream of the trial.
func filterOf(t *driver.Trial, stream string) string { return spreadOf(t).Filter(stream, anyToken) }

// dialForLoad is dial for a connection that carries the messages of the load.
func (c *coreConn) dialForLoad(ctx context.Context, t *driver.Trial, s *driver.Server) error {
	err := c.dial(ctx, t, s)
	if err == nil {
		c.Spread = spreadOf(t)
	}
	return err
}

// covers reports whether one of the patterns matches every subject that filter matches. filter has no ">".
func covers(patterns []string, filter string) bool {
	wanted := strings.Split(filter, ".")
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		tokens, matched := strings.Split(pattern, "."), wanted
		if last := len(tokens) - 1; tokens[last] == ">" && last < len(wanted) {
			tokens, matched = tokens[:last], wanted[:last]
		}
		return slices.EqualFunc(tokens, matched, func(token, want string) bool { return token == anyToken || token == want })
	})
}
