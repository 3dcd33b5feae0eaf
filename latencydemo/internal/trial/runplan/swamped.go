package runplan

import (
	"fmt"
	"math"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/small/phrase"
)

// swampedStream is a stream to which the schedule brings more than its slowest group can work off with the times of --slow.
type swampedStream struct {
	messages float64 // of the measurement
	capacity float64 // messages/s of that group
}

func (p *Plan) swampedStreams() (swamped []swampedStream) {
	c := &p.Case
	if !c.Works() || !c.FixedRate() {
		return nil
	}
	measured, length := float64(p.leastMeasured()), p.leastTime()
	for stream := range c.AllStreams() {
		s := swampedStream{messages: measured * c.StreamRate(stream) / c.Rate, capacity: math.Inf(1)}
		for group := range c.Fanout {
			s.capacity = min(s.capacity, p.groupCapacity(stream, group))
		}
		const rounding = 1e-9
		if min(c.StreamRate(stream), s.messages/length) > (1+rounding)*s.capacity {
			swamped = append(swamped, s)
		}
	}
	return swamped
}

// leastTime returns the seconds in which the messages of leastMeasured are due.
func (p *Plan) leastTime() float64 {
	if limits := p.MeasureLimits(); limits.MaxMessages == 0 {
		return limits.Duration.Seconds()
	}
	return p.Case.Due(p.leastMeasured()).Seconds()
}

// workingMembers returns how many members of a group can get messages. Each partition has one reader.
func (p *Plan) workingMembers() int {
	if c := &p.Case; c.System.Traits().Partitions && p.Path == nil {
		return min(c.Members(), c.FilledPartitions())
	}
	return p.Case.Members()
}

// groupCapacity returns the messages/s of a group whose fastest members get the work.
func (p *Plan) groupCapacity(stream, group int) (perSec float64) {
	times := make([]time.Duration, p.Case.Members())
	for member := range times {
		times[member] = p.Case.Slow.TimeOf(stream, group*len(times)+member)
	}
	slices.Sort(times)
	for _, each := range times[:p.workingMembers()] {
		perSec += 1 / each.Seconds()
	}
	return perSec
}

// CheckWork refuses a long run that is sure to be invalid because of its own subscribers. A short one may show how they fall behind.
func (p *Plan) CheckWork() error {
	const worthTrying = 10 * time.Minute
	var worst swampedStream
	var longest time.Duration
	for _, s := range p.swampedStreams() {
		if needed := seconds(s.messages / s.capacity); needed > longest {
			worst, longest = s, needed
		}
	}
	if longest <= worthTrying || p.Case.Overload {
		return nil
	}
	offered := worst.messages / p.leastTime()
	hint := fmt.Sprintf("they take %s msg/s and get %s: lower --rate or the time of --slow", phrase.Thousands(worst.capacity), phrase.Thousands(offered))
	if p.workingMembers() < p.Case.Members() {
		hint += ", or give each member a partition"
	}
	return cli.Usagef(hint, "--slow %s: the subscribers would need %s for a load of %s",
		p.Case.Slow, phrase.About(longest), phrase.About(seconds(p.leastTime())))
}
