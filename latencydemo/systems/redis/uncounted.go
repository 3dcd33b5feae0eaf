package redis

import (
	"context"
	"math"
	"strconv"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/redis/resp"
)

// Valkey 9 does not copy a large message into the output buffer of a subscriber, but refers to it. Only the reference counts towards
// client-output-buffer-limit and shows in CLIENT LIST. See https://github.com/valkey-io/valkey/pull/2078.

// factUncounted is the size from which the server does that. A server that never does lacks the fact.
const factUncounted = "min-string-size-avoid-copy-reply"

// addUncounted sets factUncounted in set. With I/O threads another size holds, and with many of them any.
func addUncounted(ctx context.Context, c *resp.Client, set map[string]string) {
	number := func(name string) int {
		n, _ := strconv.Atoi(configValue(ctx, c, name)) // 0 turns each of them off
		return n
	}
	from, err := strconv.Atoi(configValue(ctx, c, factUncounted))
	if err != nil {
		return
	}
	if threads, many := number("io-threads"), number("min-io-threads-avoid-copy-reply"); 0 < many && many <= threads {
		from = 1
	} else if threads > 1 {
		from = number(factUncounted + "-threaded")
	}
	if from > 0 {
		set[factUncounted] = strconv.Itoa(from)
	}
}

// uncountedFrom returns factUncounted, or a size that no message has.
func uncountedFrom(t *driver.Trial) int {
	if from, err := strconv.Atoi(t.Set[factUncounted]); err == nil {
		return from
	}
	return math.MaxInt
}

// escapesLimit reports whether the messages that wait for a subscriber can take gigabytes before their references reach the limit.
// The one message that is being written counts whole.
func escapesLimit(t *driver.Trial, limit bufferLimit) bool {
	const large = 16 << 10
	c := &t.Case
	return len(c.PayloadMix) == 0 && c.MessageBytes() >= max(large, uncountedFrom(t)) && 2*int64(c.MessageBytes()) < limit.lowest()
}

// uncountedOutput bounds what waits for a subscriber by how much the server's memory has grown since nothing did.
type uncountedOutput struct {
	survey *survey
	base   int64 // 0 before the first look
}

// addTo returns the bytes that may wait for a subscriber of which the server counts so many. u may be nil.
func (u *uncountedOutput) addTo(counted int64) int64 {
	if u == nil || u.survey.latest == nil {
		return counted
	}
	used := u.survey.latest.all
	if counted == 0 || u.base == 0 || used < u.base {
		u.base = used
	}
	return max(counted, used-u.base)
}
