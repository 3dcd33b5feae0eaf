package asking

import (
	"errors"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/adminhttp"
)

// backoff holds back the questions to a node whose last one has failed. The zero value is that of a node which answers.
type backoff struct {
	pause   time.Duration // the least before the next question
	refused bool          // since its last answer
	strict  bool          // the pause also holds at the ends of the measurement
}

func refusesLogin(err error) bool {
	return errors.Is(err, driver.ErrLogin) || adminhttp.RefusesLogin(err)
}

func isRefusal(err error) bool {
	return refusesLogin(err) || errors.Is(err, driver.ErrUnknown) || errors.Is(err, driver.ErrPageTooLarge)
}

// backOff lengthens the pause after a failed question. No node is given up, but a server may log each refusal, or lock the user out.
func (q *questioner) backOff(err error, took time.Duration) {
	const firstForLogin, factorForLogin, longestForLogin = 5 * time.Second, 6, time.Hour
	b := &q.backoff
	if !isRefusal(err) {
		b.pause = max(b.pause, usualPause)
		return
	}
	b.refused, b.strict = true, refusesLogin(err) || !q.answered
	switch logsInEachTime := !q.answered && q.ledger.AdminHost == ""; {
	case refusesLogin(err), logsInEachTime:
		b.pause = min(max(firstForLogin, factorForLogin*b.pause), longestForLogin)
	case !q.answered: // the server may have made a whole page that is of no use
		b.pause = min(max(usualPause, 2*b.pause, restPerCost*took), longestPause)
	default:
		b.pause = min(b.pause+usualPause, costlyPause)
	}
}
