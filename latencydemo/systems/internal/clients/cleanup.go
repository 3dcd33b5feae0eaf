package clients

import (
	"cmp"
	"context"
	"time"

	"felix/latencydemo/driver"
)

// TrialPrefix begins the names of what the clients of one trial create on a server.
func TrialPrefix(s *driver.Server) string { return "latencydemo-" + s.TrialID + "-" }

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
