package nats

import (
	"context"
	"slices"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
)

const (
	anyToken  = "*"           // the wildcard for one token of a subject
	anyTokens = ">"           // and for all the rest
	ownToken  = "latencydemo" // what the trial puts in place of a wildcard
)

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

// overlap returns a filter for the subjects that match both a and b, or "" if none does.
func overlap(a, b string) string {
	if a == "" || b == "" {
		return ""
	}
	x, y := strings.Split(a, "."), strings.Split(b, ".")
	for i := range min(len(x), len(y)) {
		switch {
		case x[i] == anyTokens:
			return strings.Join(append(x[:i], y[i:]...), ".")
		case y[i] == anyTokens:
			return strings.Join(x, ".")
		case x[i] == anyToken:
			x[i] = y[i]
		case y[i] != anyToken && x[i] != y[i]:
			return ""
		}
	}
	if len(x) != len(y) {
		return ""
	}
	return strings.Join(x, ".")
}
