package validity

import (
	"cmp"
	"slices"
	"time"

	"felix/internal/record/finding"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/control"
)

// judgeRollbacks tells of messages that the server has lost after their delivery. No count shows them, because they have arrived.
func (j *judgement) judgeRollbacks() {
	rollbacks := optional.OrZero(j.Results.Subs).Rollbacks
	if len(rollbacks) == 0 {
		return
	}
	messages, span := sumOfRollbacks(rollbacks)
	what := "the messages of " + phrase.Stretch(int64(span))
	if messages > 0 {
		what = "at least " + phrase.Plural(messages, "message", "messages")
	}
	f := finding.CodeNotStored.Reason("the server has lost %s that it had stored and delivered: it went on with an older store", what)
	f.Invalidates = control.KeepsThroughFailure(&j.Case, j.Promise())
	j.Add(f.Counting(messages, 0))
}

// sumOfRollbacks counts each position of a log once, however many subscribers have reported it. span is the longest.
func sumOfRollbacks(rollbacks []driver.Rollback) (messages int64, span time.Duration) {
	counted := map[string]int64{} // up to which position, by log
	for _, r := range slices.SortedFunc(slices.Values(rollbacks), func(a, b driver.Rollback) int { return cmp.Compare(a.From, b.From) }) {
		messages += max(0, r.To-max(r.From, counted[r.Log]))
		counted[r.Log], span = max(counted[r.Log], r.To), max(span, r.Span)
	}
	return messages, span
}
