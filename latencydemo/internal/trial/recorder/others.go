package recorder

import (
	"felix/internal/plan/workload"
	"felix/internal/small/optional"
)

// countOthers returns how often the messages of other people have reached a client, or without subscribers the final read.
func (j *job) countOthers() (n int64) {
	for _, subscriber := range optional.OrZero(j.Results.Subs).Receivers {
		n += int64(subscriber.Strangers)
	}
	for _, inbox := range replyResults(j) {
		n += int64(inbox.Strangers)
	}
	if j.has(workload.NoDeliveries) {
		for _, search := range j.Searches {
			n += search.Others()
		}
	}
	return n
}
