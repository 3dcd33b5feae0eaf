package clients

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
)

// TrialPrefix begins the names of what the clients of one trial create on a server.
func TrialPrefix(s *driver.Server) string { return "latencydemo-" + s.TrialID + "-" }

// OwnNames returns a name for each stream that no other trial has, and that nobody can have subscribed to but with a wildcard.
func OwnNames(s *driver.Server) []string {
	names := make([]string, len(s.Streams))
	for i := range names {
		names[i] = TrialPrefix(s) + strconv.Itoa(i)
	}
	return names
}

// InDoubts names the first stream. A name of the trial's own would make the same doubt read differently in each trial of a session.
func InDoubts(s *driver.Server) string {
	return phrase.Either(s.StreamsNamed, s.Streams[0], "the load")
}

// answerGrace is how long an interrupted trial waits for the answer to a request that creates or deletes something.
const answerGrace = 3 * time.Second

// UntilAnswered returns a context with the deadline of ctx, which ends only answerGrace after ctx is cancelled. A server carries
// out a request that its client has given up, and may then create an object after the clean-up has looked for it.
func UntilAnswered(ctx context.Context) (context.Context, context.CancelFunc) {
	var lasting context.Context
	var cancel context.CancelFunc
	if deadline, has := ctx.Deadline(); has {
		lasting, cancel = context.WithDeadline(context.WithoutCancel(ctx), deadline)
	} else {
		lasting, cancel = context.WithCancel(context.WithoutCancel(ctx))
	}
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(answerGrace, cancel) })
	return lasting, func() {
		stop()
		cancel()
	}
}

// RemoveEach calls remove for the trial's objects of one kind, atOnce at a time, and drops those from the list that are gone.
// One that the server refuses does not keep the others. It returns the first error.
func RemoveEach(ctx context.Context, s *driver.Server, kind driver.ObjectKind, atOnce int, remove func(driver.Object) error) error {
	objects := s.Own().Of(kind)
	errs := make([]error, len(objects))
	err := ForEach(ctx, len(objects), atOnce, func(_ context.Context, i int) error {
		if errs[i] = remove(objects[i]); errs[i] == nil {
			s.Own().Drop(objects[i])
		}
		return nil
	})
	return cmp.Or(append(errs, err)...)
}
