package nats

import (
	"context"
	"slices"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
)

// anyToken is the wildcard for one token of a subject.
const anyToken = "*"

func spreadOf(t *driver.Trial) driver.Spread { return t.Spread('.') }

// allSubjects follows the name of a JetStream stream that the far end of a path reads whole, and so stands for a subject from
// Prepare. A mirror has no subjects of its own, and its messages keep those of their origin. No subject has a space.
const allSubjects = " >"

// wholeStream returns the name of the stream if a subject from Prepare has allSubjects.
func wholeStream(subject string) (name string, whole bool) {
	return strings.CutSuffix(subject, allSubjects)
}

// filterOf returns what matches the subjects of a stream of the trial.
func filterOf(t *driver.Trial, stream string) string {
	if _, whole := wholeStream(stream); whole {
		return ">"
	}
	return spreadOf(t).Filter(stream, anyToken)
}

// addressed returns what a subscriber or a final read of a subject from Prepare passes on for m.
func addressed(spread driver.Spread, m jetstream.Msg, subject string) []byte {
	if _, whole := wholeStream(subject); whole {
		return m.Data()
	}
	return spread.Addressed(m.Data(), []byte(m.Subject()), subject)
}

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
