package trial

import (
	"math"
	"slices"
)

// The functions in this file sum up the progress of the subscribers. subs is ordered by stream, with
// fanout subscribers per stream. published holds the number of messages of each stream.

// arrived returns how many measured messages have arrived, counted once for each subscriber.
func arrived(subs []subscriberProgress) (n int64) {
	for _, s := range subs {
		n += s.Measured
	}
	return n
}

// warmupArrived is like arrived for the warm-up messages.
func warmupArrived(subs []subscriberProgress) (n int64) {
	for _, s := range subs {
		n += s.Warmup
	}
	return n
}

// warmupComplete reports whether every subscriber has received all its warm-up messages.
func warmupComplete(subs []subscriberProgress, published []int64, fanout int) bool {
	if len(subs) == 0 { // the subscribers have not reported yet
		return false
	}
	for i, s := range subs {
		if s.Warmup < published[i/fanout] {
			return false
		}
	}
	return true
}

// notYetArrived returns how many measured messages are still missing, counted once for each subscriber.
func notYetArrived(subs []subscriberProgress, published []int64, fanout int) (n int64) {
	for i, s := range subs {
		n += max(0, published[i/fanout]-s.Measured)
	}
	return n
}

// finishedByAll returns the number of messages that every subscriber of their stream has received or skipped as dropped, summed
// over the streams. fanout is the number of subscribers per stream.
func finishedByAll(subs []subscriberProgress, fanout int) int64 {
	var sum int64
	for stream := range slices.Chunk(subs, fanout) {
		slowest := int64(math.MaxInt64)
		for _, s := range stream {
			var finished int64
			for _, next := range s.Next { // per publisher, the next expected sequence number, from 0
				finished += next
			}
			slowest = min(slowest, finished)
		}
		sum += slowest
	}
	return sum
}
