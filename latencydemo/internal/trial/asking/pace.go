package asking

import (
	"slices"
	"time"
)

const (
	usualPause = time.Second
	// restPerCost keeps a node at our questions for at most half a per cent of the time, which is too little for a p99.
	restPerCost = 200
	// bytesPerSec bounds the answers that the network must carry and the bench must read.
	bytesPerSec = 128 << 10
	// noticeable is the cost from which a question could make an episode, if the server does nothing else meanwhile.
	noticeable = 15 * time.Millisecond
	// costlyPause is the least pause for such a node. A short trial asks it only before and after the measurement.
	costlyPause  = time.Minute
	longestPause = 5 * time.Minute
	// recentAnswers is the number of answers of which the fastest counts. A slower one has waited for something else.
	recentAnswers = 3
)

// pace decides how often a node is asked, by the time and the size of its answers.
type pace struct {
	recent    []time.Duration
	fastest   time.Duration
	roundTrip time.Duration
	bytes     int
}

func (p *pace) note(took time.Duration, bytes int) {
	if len(p.recent) == 0 || took < p.fastest {
		p.fastest = took
	}
	p.recent = append(p.recent[max(0, len(p.recent)+1-recentAnswers):], took)
	p.bytes = bytes
}

// usual returns how long an answer takes at present, or 0 before the first.
func (p *pace) usual() time.Duration {
	if len(p.recent) == 0 {
		return 0
	}
	return slices.Min(p.recent)
}

// least returns what a question costs the node, as far as that cannot be due to the load.
func (p *pace) least() time.Duration { return max(0, p.fastest-p.roundTrip) }

// pause returns the time from an answer to the next question.
func (p *pace) pause(measuring bool) time.Duration {
	pause := max(usualPause, restPerCost*(p.usual()-p.roundTrip), time.Duration(p.bytes)*time.Second/bytesPerSec)
	switch pause = min(pause, longestPause); {
	case p.least() < noticeable:
		return pause
	case !measuring && len(p.recent) < recentAnswers: // the first answers include connecting, and code that is not compiled yet
		return 0
	}
	return max(pause, costlyPause)
}
